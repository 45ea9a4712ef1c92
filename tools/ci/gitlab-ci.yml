# Copy this job to .gitlab-ci.yml in your repository. It runs in any image that has your programs,
# curl and tar. Set the variable KEELSON_DOWNLOAD to the address of a release's files.
storms:
  retry: {max: 2, when: runner_system_failure}
  script:
    - curl --fail --silent --show-error --location "$KEELSON_DOWNLOAD/keelson-sim-linux-x86_64.tar.gz" | tar xz -C "$HOME"
    - export PATH="$HOME/keelson-sim/bin:$PATH"
    - keelson-sim doctor
    - keelson-sim gate --scenario scenario.toml --time 5m --base "$CI_COMMIT_SHA" --junit junit.xml --out failures
  artifacts:
    when: always
    paths: [failures]
    reports:
      junit: junit.xml
