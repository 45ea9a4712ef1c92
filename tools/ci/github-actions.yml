# Copy this to .github/workflows/storms.yml in your repository. Replace OWNER with the account that
# has Keelson's repository, and TAG with one of its releases.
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
