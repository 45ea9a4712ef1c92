# Copy this job to .gitlab-ci.yml in your repository. It runs in any image that has your programs,
# curl, sha256sum and tar. Set the variable KEELSON_DOWNLOAD to the address of a release's files.
# A branch also needs git: its base is built too, and the old failures are not red. If your other jobs
# have `rules`, give this one the same. Rules of its own would start a pipeline without your jobs.
storms:
  variables:
    BUILD: make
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
      base=$CI_MERGE_REQUEST_DIFF_BASE_SHA before=
      if [ -z "$base" ] && [ -n "$CI_COMMIT_BRANCH" ] && [ "$CI_COMMIT_BRANCH" != "$CI_DEFAULT_BRANCH" ]; then
        base=$(git fetch origin "$CI_DEFAULT_BRANCH" && git merge-base HEAD FETCH_HEAD) || base=
      fi
      if [ -n "$base" ] && [ -n "$BUILD" ]; then
        before=$(mktemp -d)
        { git cat-file -e "$base" || git fetch origin "$base"; } && git worktree add --detach "$before" "$base" &&
          (cd "$before" && { git submodule update --init --recursive || true; } && sh -ec "$BUILD") ||
          { echo "$base could not be built, so its failures count as new"; before=; }
        # A build with shared outputs would take those of the base for up to date.
        git ls-files -z --recurse-submodules | xargs -0r touch -c -- || true
      fi
    # The change is built last, because a build may install its programs over those of the other.
    - sh -ec "$BUILD"
    - keelson-sim gate --scenario scenario.toml --time 5m --base "$CI_COMMIT_SHA" --junit junit.xml --out failures
      ${before:+--before "$before"}
  artifacts:
    when: always
    paths: [failures]
    reports:
      junit: junit.xml
