# Copy this job to .gitlab-ci.yml in your repository. It runs in any image that has your programs,
# curl, sha256sum and tar. Set the variable KEELSON_DOWNLOAD to the address of a release's files.
# With git, the change's base is built too, and the old failures are not red. If your other jobs
# have `rules`, give this one the same. Rules of its own would start a pipeline without your jobs.
#
# The base of a merge request is its base commit. For a push to the default branch it is the commit before
# that push, and for any other branch the commit at which the branch began. Tags, and schedules on the
# default branch, have none. If the base is missing or cannot be built, old failures count as new.
storms:
  variables:
    BUILD: make
    ALLOW_UNDECIDED: "false"  # With "true", a failure that may be old is only a warning.
    GIT_DEPTH: "0"
  retry: {max: 2, when: runner_system_failure}
  script:
    - archive=keelson-sim-linux-x86_64.tar.gz
    - curl --fail --silent --show-error --location --output "$HOME/$archive" "$KEELSON_DOWNLOAD/$archive"
    - curl --fail --silent --show-error --location --output "$HOME/SHA256SUMS" "$KEELSON_DOWNLOAD/SHA256SUMS"
    - (cd "$HOME" && grep -F "$archive" SHA256SUMS | sha256sum -c && tar xzf "$archive") || exit 2
    - export PATH="$HOME/keelson-sim/bin:$PATH"
    - keelson-sim doctor
    - |
      before= allow=
      case "$ALLOW_UNDECIDED" in [Tt][Rr][Uu][Ee]) allow=--allow-undecided ;; esac
      [ -z "$BUILD" ] || before=$(keelson-before --commit "$CI_MERGE_REQUEST_DIFF_BASE_SHA" --branch "$CI_COMMIT_BRANCH" \
        --default-branch "$CI_DEFAULT_BRANCH" --previous "$CI_COMMIT_BEFORE_SHA" -- sh -ec "$BUILD")
    # The change is built last, because a build may install its programs over those of the other.
    - sh -ec "$BUILD"
    - keelson-sim gate --scenario scenario.toml --time 5m --base "$CI_COMMIT_SHA" --junit junit.xml --out failures
      $allow ${before:+--before "$before"}
  artifacts:
    when: always
    paths: [failures]
    reports:
      junit: junit.xml
