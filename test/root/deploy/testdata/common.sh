# What the scripts that run in the guest share. Each of them defines start_over and show_logs.
set -Eeuo pipefail
trap 'echo "failed at ${BASH_SOURCE[0]:-}:$LINENO: $BASH_COMMAND" >&2; ((BASH_SUBSHELL)) || show_logs' ERR
cd /srv
version=999.0.0

# quietly COMMAND shows the output only if the command fails.
quietly() {
  local out
  out=$("$@" 2>&1) || { printf '%s:\n%s\n' "$*" "$out" >&2; return 1; }
}

# await COMMAND repeats it until it succeeds, for a minute of the guest's time.
await() {
  local deadline=$((SECONDS + 60))
  while ((SECONDS < deadline)); do
    if "$@" &> /dev/null; then return; fi
    sleep 1
  done
  quietly "$@"
}

# fails COMMAND succeeds if the command does not.
fails() {
  if "$@"; then
    echo "unexpected success: $*" >&2
    return 1
  fi
}

# prints PATTERN COMMAND succeeds if the command does, and a line of its output matches.
prints() {
  local pattern=$1 out
  shift
  if out=$("$@" 2>&1) && grep -qE -- "$pattern" <<< "$out"; then return; fi
  printf 'want %s from %s:\n%s\n' "$pattern" "$*" "$out" >&2
  return 1
}

# These take the port, and further options of kcat.
write_record() { timeout 60 kcat -P -b "127.0.0.1:$1" -t orders "${@:2}" <<< hello; }
read_record() { prints '^hello$' timeout 60 kcat -C -b "127.0.0.1:$1" -t orders -c 1 -q "${@:2}"; }
round_trip() { quietly write_record "$@" && read_record "$@"; }
