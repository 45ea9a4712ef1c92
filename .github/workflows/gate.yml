# Every push to Keelson itself is gated by fresh seeds that its commit decides. A failure that the
# build before the push has too is only a warning, and one that may be new is red. The nightly run belongs to no
# change, so it excuses nothing. It also runs the long tests, which .ci/run leaves out.
name: gate
on:
  push:
  pull_request:
  schedule:
    - cron: "23 2 * * *"
defaults:
  run:
    shell: bash
env:
  IS_NIGHTLY: ${{ github.event_name == 'schedule' }}
  BASE: ${{ github.event_name == 'schedule' && github.run_id || github.sha }}
  CCACHE_DIR: /var/cache/ccache
  CCACHE_MAXSIZE: 1G
jobs:
  build:
    runs-on: ubuntu-latest
    container: {image: "mambaorg/micromamba:2-debian12", options: --user root}
    steps:
      - name: git  # Without it, the checkout is no repository.
        run: apt-get update && apt-get install -y git
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - {name: toolchain, run: tools/compile/toolchain}
      - uses: actions/cache@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - name: install
        run: tools/setup
      # The cache mostly has the base's objects from its own run, and the two builds share it.
      - name: build the base
        if: env.IS_NIGHTLY == 'false'
        env:
          # The checkout of a pull request is its merge, whose first parent is the base.
          BASE_OF_PULL: ${{ github.event_name == 'pull_request' && 'HEAD~' || '' }}
          PUSHED_BRANCH: ${{ github.ref_type == 'branch' && github.ref_name || '' }}
          DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
          BEFORE_PUSH: ${{ github.event.before }}
        run: |
          build_base() { tools/ci/action/keelson-before "$@" -- sh -c 'tools/setup && tools/build keelson-sim'; }
          before=$(build_base --commit "$BASE_OF_PULL" --branch "$PUSHED_BRANCH" --default-branch "$DEFAULT_BRANCH" \
            --previous "$BEFORE_PUSH")
          if [ -z "$before" ]; then
            release=$(python3 -c 'from tests.support.releases import RELEASES; print(RELEASES[-1])')
            echo "::notice::This change has no base that builds, so the last release ($release) stands in for it"
            before=$(build_base --commit "$release")
          fi
          if [ -n "$before" ]; then install -D "$before/build/bin/keelson-sim" build/bin/keelson-sim-before; fi
      - name: build
        run: tools/build keelson-sim
      - uses: actions/upload-artifact@v6
        with:
          name: program
          path: build/bin/keelson-sim*
  shard:
    runs-on: ubuntu-latest
    container: {image: "mambaorg/micromamba:2-debian12", options: --user root}
    needs: build
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3]
    env:
      SHARD: ${{ matrix.shard }}
      SHARDS: 4
    steps:
      - uses: actions/checkout@v5
      - {name: toolchain, run: tools/compile/toolchain}
      - uses: actions/download-artifact@v7
        with:
          name: program
          path: build/bin
      - name: install
        run: |
          tools/setup
          chmod +x build/bin/keelson-sim*
      - uses: actions/cache@v5
        with:
          path: out/shares.json
          key: gate-shares-${{ matrix.shard }}-${{ github.sha }}
          restore-keys: gate-shares-${{ matrix.shard }}-
      # The search near the stored failures also meets old ones, and does not ask the earlier build. So it runs only
      # at night.
      - name: gate
        run: |
          mkdir -p out
          flags=()
          if [ "$IS_NIGHTLY" = true ]; then flags=(--search 2m); fi
          if [ -e build/bin/keelson-sim-before ]; then flags=(--before build/bin/keelson-sim-before); fi
          build/bin/keelson-sim gate --time 5m --twice 100 --base "$BASE" --shard "$SHARD/$SHARDS" "${flags[@]}" \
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
    container: {image: "mambaorg/micromamba:2-debian12", options: --user root}
    needs: build
    steps:
      - name: git  # Without it, the checkout is no repository, and tools/mutants cannot list its files.
        run: apt-get update && apt-get install -y git
      - uses: actions/checkout@v5
      - {name: toolchain, run: tools/compile/toolchain}
      - uses: actions/cache/restore@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.sha }}
      - name: planted bugs
        run: |
          tools/setup
          tools/mutants --quick
  long:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    # Some of these tests make namespaces and mounts.
    container: {image: "mambaorg/micromamba:2-debian12", options: --privileged --user root}
    needs: build
    steps:
      - name: git  # Without it, the checkout has no history, and so no earlier releases.
        run: apt-get update && apt-get install -y git
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - {name: toolchain, run: tools/compile/toolchain}
      - uses: actions/cache/restore@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.sha }}
      - name: long tests
        run: tools/test --long
  verdict:
    runs-on: ubuntu-latest
    container: {image: "mambaorg/micromamba:2-debian12", options: --user root}
    needs: shard
    if: always()
    steps:
      - uses: actions/checkout@v5
      - {name: toolchain, run: tools/compile/toolchain}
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
          build/bin/keelson-sim merge out/shard-*.json --junit out/junit.xml | tee out/verdict.txt
      - name: summary
        if: always()
        run: |
          { echo '````'; cat out/verdict.txt; echo '````'; } >> "$GITHUB_STEP_SUMMARY"
          for file in out/shard-*/*.repro; do
            if [[ ! -e $file || $file = *.shrunk.repro ]]; then continue; fi
            kind=$(sed -n 's/^fingerprint: //p' "$file")
            line="The artifact $(basename "$(dirname "$file")") has the failure \`$kind\` as \`$(basename "$file")\`"
            echo "* $line" >> "$GITHUB_STEP_SUMMARY"
            echo "::warning::$line"
          done
      # The merge has given the verdict. This check is made for releases, and so exits with 1 for an old failure too.
      - name: count what ran twice
        if: always()
        run: |
          mkdir -p out/reports
          cp out/shard-*.json out/reports
          { tools/release_check out/reports --base "$BASE" --least 1 || [ $? -eq 1 ]; } | grep 'ran twice'
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: junit
          path: out/junit.xml
