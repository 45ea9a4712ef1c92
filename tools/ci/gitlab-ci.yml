# Copy this job to .gitlab-ci.yml in your repository. It runs in any image that has your programs,
# curl, sha256sum and tar. Set the variable KEELSON_DOWNLOAD to the address of a release's files.
storms:
  retry: {max: 2, when: runner_system_failure}
  script:
    - archive=keelson-sim-linux-x86_64.tar.gz
    - curl --fail --silent --show-error --location --output "$HOME/$archive" "$KEELSON_DOWNLOAD/$archive"
    - curl --fail --silent --show-error --location --output "$HOME/SHA256SUMS" "$KEELSON_DOWNLOAD/SHA256SUMS"
    - (cd "$HOME" && grep -F "$archive" SHA256SUMS | sha256sum -c && tar xzf "$archive") || exit 2
    - export PATH="$HOME/keelson-sim/bin:$PATH"
    - keelson-sim doctor
    - keelson-sim gate --scenario scenario.toml --time 5m --base "$CI_COMMIT_SHA" --junit junit.xml --out failures
  artifacts:
    when: always
    paths: [failures]
    reports:
      junit: junit.xml
