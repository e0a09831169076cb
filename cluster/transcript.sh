# shellcheck shell=bash
# Functions with which a demo prints its commands and checks their results. A command is a string, which runs exactly
# as it is printed. Its whole output is left in $output.

bold='' plain=''
if [ -t 1 ]; then bold=$'\e[1m' plain=$'\e[0m'; fi

step() { printf '\n%s%s%s\n' "$bold" "$*" "$plain"; }
say() { printf '  # %s\n' "$@"; }
fail() { printf 'FAILED: %s\n' "$*" >&2; exit 1; }

# exits STATUS COMMAND [PATTERN]: require the exit status and a line of output that matches PATTERN, and show that line.
exits() {
    local status=0
    echo "  \$ $2"
    output=$(eval "$2" 2>&1) || status=$?
    [ "$status" -eq "$1" ] || fail "$2: expected exit status $1, got $status:"$'\n'"$output"
    [ -z "${3:-}" ] || echo "  $(grep -Em1 -e "$3" <<<"$output")"
    grep -Eq -e "${3:-}" <<<"$output" || fail "$2: expected '$3' in its output:"$'\n'"$output"
}
run() { exits 0 "$@"; }

# excerpt COMMAND PATTERN...: require success and a line that matches each PATTERN, and show all such lines.
excerpt() {
    local pattern
    run "$1"
    for pattern in "${@:2}"; do
        grep -Eq -e "$pattern" <<<"$output" || fail "$1: expected '$pattern' in its output:"$'\n'"$output"
    done
    grep -E -f <(printf '%s\n' "${@:2}") <<<"$output" | sed 's/^/  /'
}

quietly() { "$@" >/dev/null; }

# start NAME COMMAND: run COMMAND in the background, with the files NAME.log and NAME.pid.
start() {
    echo "  \$ $2 >$1.log 2>&1 &"
    eval "exec $2" >"$1.log" 2>&1 &
    echo $! >"$1.pid"
}

# await NAME COMMAND PATTERN: repeat COMMAND until its output matches PATTERN, while the background process NAME runs.
await() {
    local deadline=$((SECONDS + 120))
    until [[ $(eval "$2" 2>&1) =~ $3 ]]; do
        if [ $SECONDS -ge $deadline ] || ! kill -0 "$(<"$1.pid")" 2>/dev/null; then
            fail "$2: never printed '$3'; $1.log has:"$'\n'"$(<"$1.log")"
        fi
        sleep 0.1
    done
}

# End what 'start' has started.
stop_jobs() {
    local job
    for job in $(jobs -p); do kill "$job" 2>/dev/null || true; done # a bare Debian has only the shell's kill
    wait
}
