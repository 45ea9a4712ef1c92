name: Keelson
description: Installs keelson-sim, and runs fresh seeds over a scenario file or a command.
inputs:
  scenario:
    description: A scenario file or a Compose file. Without it and `command`, the action only installs keelson-sim.
  command:
    description: Shell lines that must always succeed, in place of `scenario`.
  check:
    description: Shell lines that must succeed after a power loss during `command`.
  build:
    description: Shell lines that build the programs. They run in the checkout of `before`, and then in your own.
  before:
    description: The commit before the change. Failures that it has too are not red. It is used only with `build`.
      With "auto", the base of a push is found. An empty value means none.
    default: ${{ github.event.pull_request.base.sha || 'auto' }}
  allow-undecided:
    description: With "true", a failure is only a warning if the time ran out before the gate could tell whether it is new.
    default: "false"
  time:
    description: How long the gate may take.
    default: 5m
  flags:
    description: Any other flags of `keelson-sim gate`, such as "--aws --twice 100". Quotes keep words together.
  images:
    description: A folder with the saved images of a Compose file.
  version:
    description: The tag of a release. By default, the tag after the "@" of this action.
  download:
    description: The address of a folder with the archive and SHA256SUMS, in place of a release.
  artifact:
    description: The name of the artifact that keeps the failures.
    default: keelson-failures
runs:
  using: composite
  steps:
    - name: install
      shell: bash
      env:
        DOWNLOAD: ${{ inputs.download }}
        RELEASES: ${{ github.server_url }}/${{ github.action_repository }}/releases
        VERSION: ${{ inputs.version || github.action_ref }}
      run: |
        cd "$(mktemp -d "$RUNNER_TEMP/keelson.XXXXXX")"
        for file in keelson-sim-linux-x86_64.tar.gz SHA256SUMS; do
          curl --fail --silent --show-error --location --retry 3 -O "${DOWNLOAD:-$RELEASES/download/$VERSION}/$file"
        done
        sha256sum --check --ignore-missing SHA256SUMS
        tar xzf keelson-sim-linux-x86_64.tar.gz
        echo "$PWD/keelson-sim/bin" >> "$GITHUB_PATH"
        keelson-sim/bin/keelson-sim doctor
    - name: gate
      if: inputs.scenario != '' || inputs.command != ''
      shell: bash
      env:
        SCENARIO: ${{ inputs.scenario }}
        COMMAND: ${{ inputs.command }}
        CHECK: ${{ inputs.check }}
        TIME: ${{ inputs.time }}
        IMAGES: ${{ inputs.images }}
        FLAGS: ${{ inputs.flags }}
        BUILD: ${{ inputs.build }}
        BEFORE: ${{ inputs.before }}
        ALLOW_UNDECIDED: ${{ inputs.allow-undecided }}
        PUSHED_BRANCH: ${{ github.ref_type == 'branch' && github.ref_name || '' }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        BEFORE_PUSH: ${{ github.event.before }}
      run: |
        xargs -r printf '%s\0' <<<"${FLAGS//$'\\\n'/ }" >"$RUNNER_TEMP/keelson-flags"
        mapfile -d '' flags <"$RUNNER_TEMP/keelson-flags"
        by_default() { grep -qzE -e "^$1(=|$)" "$RUNNER_TEMP/keelson-flags" || flags+=("$@"); }
        by_default --time "$TIME"
        by_default --base "$GITHUB_SHA"
        by_default --out "$RUNNER_TEMP/keelson-failures"
        if [ "${ALLOW_UNDECIDED,,}" = true ]; then by_default --allow-undecided; fi
        if [ -n "$BEFORE" ] && [ -n "$BUILD" ]; then
          if [ "$BEFORE" = auto ]; then BEFORE=; fi
          before=$(keelson-before --commit "$BEFORE" --branch "$PUSHED_BRANCH" --default-branch "$DEFAULT_BRANCH" \
            --previous "$BEFORE_PUSH" -- bash -eo pipefail -c "$BUILD")
          if [ -n "$before" ]; then by_default --before "$before"; fi
        elif [ -n "$BEFORE" ]; then
          echo "::notice::Old failures count as new without 'build'. Set it to 'true' if there is nothing to build" >&2
        fi
        # The change is built last, because a build may install its programs over those of the other.
        bash -eo pipefail -c "$BUILD"
        if [ -n "$IMAGES" ]; then flags+=(--images "$IMAGES"); fi
        if [ -n "$SCENARIO" ]; then flags+=(--scenario "$SCENARIO"); fi
        if [ -n "$CHECK" ]; then flags+=(--check "set -e; $CHECK"); fi
        # Without a shell in between, the tester can give the runner a filter, and explain one test alone.
        COMMAND=$(printf %s "$COMMAND")
        read -r program _ <<<"$COMMAND"
        only_words="^([[:alnum:][:blank:]_./:=,@%+-]|'[^']*'|\"[^\"\$\`\\]*\")+\$"
        if [[ $COMMAND =~ $only_words && $(type -t -- "$program") = file ]]; then
          eval "flags+=(-- $COMMAND)"
        elif [ -n "$COMMAND" ]; then
          flags+=(-- bash -eo pipefail -c "$COMMAND")
        fi
        keelson-sim gate "${flags[@]}"
    - if: failure() || inputs.allow-undecided == 'true'
      uses: actions/upload-artifact@v6
      with:
        name: ${{ inputs.artifact }}
        path: ${{ runner.temp }}/keelson-failures
        if-no-files-found: ignore
