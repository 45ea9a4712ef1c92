# Every push to Keelson itself is gated by fresh seeds that its commit decides.
name: gate
on: [push, pull_request]
env:
  CCACHE_DIR: /var/cache/ccache
  CCACHE_MAXSIZE: 1G
jobs:
  build:
    runs-on: ubuntu-latest
    container: debian:12
    steps:
      - uses: actions/checkout@v5
      - uses: actions/cache@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - name: build
        run: |
          tools/setup
          tools/build keelson-sim
      - uses: actions/upload-artifact@v6
        with:
          name: program
          path: build/bin/keelson-sim
  shard:
    runs-on: ubuntu-latest
    container: debian:12
    needs: build
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3]
    env:
      SHARD: ${{ matrix.shard }}
      SHARDS: 4
      COMMIT: ${{ github.sha }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          name: program
          path: build/bin
      - name: install
        run: |
          tools/setup
          chmod +x build/bin/keelson-sim
      - uses: actions/cache@v5
        with:
          path: out/shares.json
          key: gate-shares-${{ matrix.shard }}-${{ github.sha }}
          restore-keys: gate-shares-${{ matrix.shard }}-
      - name: gate
        run: |
          mkdir -p out
          build/bin/keelson-sim gate --time 5m --twice 100 --search 2m --base "$COMMIT" --shard "$SHARD/$SHARDS" \
            --shares out/shares.json --out "out/shard-$SHARD" --json > "out/shard-$SHARD.json"
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: shard-${{ matrix.shard }}
          path: |
            out/shard-*.json
            out/shard-*/
  planted:
    runs-on: ubuntu-latest
    container: debian:12
    needs: build
    steps:
      - name: git  # Without it, the checkout is no repository, and tools/mutants cannot list its files.
        run: apt-get update && apt-get install -y git
      - uses: actions/checkout@v5
      - uses: actions/cache/restore@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.sha }}
      - name: planted bugs
        run: |
          tools/setup
          tools/mutants --quick
  verdict:
    runs-on: ubuntu-latest
    container: debian:12
    needs: shard
    if: always()
    env:
      COMMIT: ${{ github.sha }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          name: program
          path: build/bin
      - uses: actions/download-artifact@v7
        with:
          pattern: shard-*
          path: out
          merge-multiple: true
      - name: merge
        run: |
          tools/setup
          chmod +x build/bin/keelson-sim
          build/bin/keelson-sim merge out/shard-*.json --junit out/junit.xml
      - name: count what ran twice
        if: always()
        run: |
          mkdir -p out/reports
          cp out/shard-*.json out/reports
          tools/release_check out/reports --base "$COMMIT" --least 1
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: junit
          path: out/junit.xml
