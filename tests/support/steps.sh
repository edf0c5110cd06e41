# How ./check runs its steps and counts their tests. Sourced from the top of the tree.

passed=0 failed=0 failed_steps=() notes='' resume=() early_job=''
commit=$(python3 -B tests/changes.py commit)
step_log=$(mktemp)
trap 'rm -f "$step_log" "$step_log.early"' EXIT

# step NAME COMMAND...: runs the command, and shows its output only if it fails.
step() {
    local began=$SECONDS code=0
    say "$1"
    "${@:2}" >"$step_log" 2>&1 || code=$?
    if [ "$code" = 0 ]; then
        printf '   ok (%d s)\n' $((SECONDS - began))
    else
        printf '   FAILED (%d s)\n%s\n' $((SECONDS - began)) "$(tail -n 400 "$step_log")"
        failed_steps+=("$1")
    fi
    if [[ $(tail -n 1 "$step_log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
        passed=$((passed + BASH_REMATCH[1])) failed=$((failed + BASH_REMATCH[2]))
    fi
    notes+=$(grep -aE '^(SKIPPED|FAILED|UNSTABLE|RESUMED) ' "$step_log")$'\n'
    return "$code"
}

# start_early COMMAND...: runs the command on processor time that the next steps leave idle.
# `step NAME finish_early` waits for it, and takes its output and its result.
# The command has a session of its own, because autogroup scheduling compares nice values only within a session.
# No signal of the terminal reaches it there, so it ends its session when this shell ends.
# It knows the functions of this shell, and the exported variables.
start_early() {
    setsid setpriv --pdeathsig TERM nice -n 19 bash -c "$(declare -f); run_early \"\$@\"" early "$@" \
        >"$step_log.early" 2>&1 3>/dev/null &
    early_job=$!
}
run_early() {
    set -uo pipefail
    trap 'trap "" TERM; pkill --session $$; exit 143' TERM
    [ ! -e /proc/self/autogroup ] || echo 19 >/proc/self/autogroup
    "$@" &
    wait $!
}
finish_early() {
    local code=0
    wait "$early_job" || code=$?
    early_job=''
    cat "$step_log.early"
    return "$code"
}

# tests NAME GROUP PRESET JOBS LABELS [OPTION...]: see tests/run_tests.py.
tests() { step "$1" python3 -B tests/run_tests.py "$2" "build/$3" "${@:4}" "${resume[@]}"; }

# shown NAME COMMAND...: a step that takes hours. Its output is shown at once, and its TAP lines are counted.
shown() {
    say "$1"
    "${@:2}" 2>&1 | tee "$step_log"
    [ "${PIPESTATUS[0]}" = 0 ] || failed_steps+=("$1")
    passed=$((passed + $(grep -ac '^ok ' "$step_log")))
    failed=$((failed + $(grep -ac '^not ok ' "$step_log")))
}

summary() {
    local verdict='all good'
    grep . <<<"$notes"
    [ ${#failed_steps[@]} = 0 ] || verdict="FAILED:$(printf ' [%s]' "${failed_steps[@]}")"
    echo "check: $verdict in $((SECONDS / 60)) min $((SECONDS % 60)) s, on $commit"
    echo "$passed passed, $failed failed"
    exit $((${#failed_steps[@]} > 0))
}
