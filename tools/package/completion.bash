# shellcheck shell=bash
# Completes the subcommands and flags of keelson-sim and keelson-check from their own --help.

_keelson_complete() {
  local word=${COMP_WORDS[COMP_CWORD]} subcommand=() pattern i
  COMPREPLY=()
  for ((i = 1; i < COMP_CWORD; i++)); do
    [ "${COMP_WORDS[i]}" != -- ] || return 0  # The user's command follows, so files are completed.
  done
  if [[ $word == -* ]]; then
    pattern='s/^  \(-.,\)\{0,1\}\(--[a-z-]*\).*/\2/p'
    if [[ $COMP_CWORD -gt 1 && ${COMP_WORDS[1]} != -* ]]; then subcommand=("${COMP_WORDS[1]}"); fi
  elif [ "$COMP_CWORD" -eq 1 ]; then
    pattern='/^Subcommands/,/^$/s/^  \([a-z][a-z-]*\) .*/\1/p'
  else
    return 0
  fi
  mapfile -t COMPREPLY < <(compgen -W "$("$1" "${subcommand[@]}" --help 2>/dev/null | sed -n "$pattern")" -- "$word")
}

complete -o default -F _keelson_complete keelson-sim keelson-check
