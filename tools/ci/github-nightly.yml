# Copy this to .github/workflows/nightly.yml, and replace OWNER and TAG as in github-actions.yml.
# The cache carries each shard's folder over, so a night without a new commit adds new seeds.
# If GitHub loses a runner, the verdict names its shard, and "Re-run failed jobs" repeats only that.
name: nightly storms
on:
  schedule: [{cron: "17 1 * * *"}]
  workflow_dispatch:
jobs:
  shard:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3]
    steps:
      - uses: actions/checkout@v5
      # Get your programs here. All shards need the same bytes.
      - uses: OWNER/keelson/tools/ci/action@TAG
      - uses: actions/cache/restore@v5
        with:
          path: ${{ runner.temp }}/shard
          key: keelson-${{ github.sha }}-${{ matrix.shard }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: keelson-${{ github.sha }}-${{ matrix.shard }}-
      - name: gate
        env:
          SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
        run: |
          for _ in 1 2 3; do
            status=0
            keelson-sim gate --scenario scenario.toml --time 1h --base "$GITHUB_SHA" \
              --shard "$SHARD" --out "$RUNNER_TEMP/shard" || status=$?
            # A find is for the verdict to report. A gate that was killed goes on from its folder.
            case $status in 0|1|3|4|5) exit 0 ;; 2) exit 2 ;; esac
          done
          exit "$status"
      - uses: actions/cache/save@v5
        if: always()
        with:
          path: ${{ runner.temp }}/shard
          key: keelson-${{ github.sha }}-${{ matrix.shard }}-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: shard-${{ matrix.shard }}
          path: ${{ runner.temp }}/shard
          overwrite: true
  verdict:
    runs-on: ubuntu-latest
    needs: shard
    if: always()
    steps:
      - uses: OWNER/keelson/tools/ci/action@TAG
      - uses: actions/download-artifact@v7
        with:
          pattern: shard-*
          path: shards
      - name: merge
        run: keelson-sim merge shards
