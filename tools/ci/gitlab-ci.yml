# Copy this job to .gitlab-ci.yml in your repository. It runs in any image that has your programs,
# curl, sha256sum and tar. Set the variable KEELSON_DOWNLOAD to the address of a release's files.
# A merge request also needs git: its base is built too, and the old failures are not red.
storms:
  variables:
    BUILD: make
  rules:
    - if: $CI_MERGE_REQUEST_IID
    - if: $CI_OPEN_MERGE_REQUESTS == null
  retry: {max: 2, when: runner_system_failure}
  script:
    - archive=keelson-sim-linux-x86_64.tar.gz
    - curl --fail --silent --show-error --location --output "$HOME/$archive" "$KEELSON_DOWNLOAD/$archive"
    - curl --fail --silent --show-error --location --output "$HOME/SHA256SUMS" "$KEELSON_DOWNLOAD/SHA256SUMS"
    - (cd "$HOME" && grep -F "$archive" SHA256SUMS | sha256sum -c && tar xzf "$archive") || exit 2
    - export PATH="$HOME/keelson-sim/bin:$PATH"
    - keelson-sim doctor
    - sh -ec "$BUILD"
    - |
      base=$CI_MERGE_REQUEST_DIFF_BASE_SHA before=
      if [ -n "$base" ]; then
        before=$(mktemp -d)
        { git cat-file -e "$base" || git fetch origin "$base"; } && git worktree add --detach "$before" "$base" &&
          (cd "$before" && sh -ec "$BUILD") || { echo "$base could not be built, so its failures count as new"; before=; }
      fi
    - keelson-sim gate --scenario scenario.toml --time 5m --base "$CI_COMMIT_SHA" --junit junit.xml --out failures
      ${before:+--before "$before"}
  artifacts:
    when: always
    paths: [failures]
    reports:
      junit: junit.xml
