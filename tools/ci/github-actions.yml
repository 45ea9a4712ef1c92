# Copy this to .github/workflows/storms.yml in your repository. Replace OWNER with the account that
# has Keelson's repository, and TAG with one of its releases.
#
# With `build`, the action also builds the base. That of a pull request is its base commit. For a push to
# the default branch it is the commit before that push, and for any other branch the commit at which the
# branch began. Tags, and schedules on the default branch, have none. If the base is missing or cannot be
# built, old failures count as new.
#
# Give a plain `command` if you can, so that a failed test can run alone. With several lines, pipes or
# variables, it runs in `bash -eo pipefail`. A `check` stops at its first failed line.
name: storms
on: [push, pull_request]
jobs:
  storms:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: OWNER/keelson/tools/ci/action@TAG
        with:
          build: make  # The change's base is built too. Its old failures are not red.
          scenario: scenario.toml  # Or, without a file: command: ./run-tests
          time: 5m
          allow-undecided: false  # With true, a failure that may be old is only a warning.
