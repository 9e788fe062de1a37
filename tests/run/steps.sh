# shellcheck shell=bash
# Runs the steps of ./test, alone or side by side, and prints the table of their times.
#
# A step is a named command. A step that fails does not stop the following ones, so that one run
# shows all failures. Each step adds a row to a table, from which `report` takes the verdict.

# Creates the folder of this run, unless the ./test that started this one has already done so.
begin_run() {
  owns_run=
  [ -z "${ZAJIL_TEST_RUN:-}" ] || return 0
  mkdir -p "$target/test-runs"
  # The logs of a run are kept for a day, for looking into a failure.
  find "$target/test-runs" -mindepth 1 -maxdepth 1 -mtime +0 -exec rm -rf {} +
  ZAJIL_TEST_RUN=$(mktemp -d "$target/test-runs/$(date +%H%M%S)-XXX")
  export ZAJIL_TEST_RUN
  touch "$ZAJIL_TEST_RUN/steps"
  owns_run=1
}

# Runs a step: NAME COMMAND [ARGUMENT ...]
#
# The output is shown as it arrives, unless other steps run at the same time. Then only the output
# of a failed step is shown, in one piece. The status of the command is left in `step_status`.
#
# Never call this function in a condition: bash would then ignore failures inside the command.
step() {
  local name="$group: $1" log TIMEFORMAT='%0R %0U %0S' elapsed user system result
  shift
  log=$ZAJIL_TEST_RUN/${name//[^a-zA-Z0-9]/_}.log
  echo "== $name ..."
  set +e
  { time run_until_failure "$@" 2>&1; } 2>"$log.time" | tee "$log" | show_if_alone
  step_status=${PIPESTATUS[0]}
  set -e
  read -r elapsed user system <"$log.time"
  result=$(describe_result "$step_status" "$log")
  [ "$step_status" -eq 0 ] || [ -z "${ZAJIL_TEST_SIDE_BY_SIDE:-}" ] || cat "$log"
  echo "== $name: $result after $elapsed s"
  printf '%s\t%s\t%s\t%s\n' "$name" "$elapsed" "$((user + system))" "$result" \
    >>"$ZAJIL_TEST_RUN/steps"
}

# Like `step`, for a step without which the following ones cannot run.
required_step() {
  step "$@"
  [ "$step_status" -eq 0 ] || exit "$step_status"
}

# Starts a command that runs steps, beside the steps that follow. `wait` waits for its end.
beside() {
  ZAJIL_TEST_SIDE_BY_SIDE=1 run_in_background "$@" &
}

# Prints the table of all steps, and ends the script with the verdict: COMMAND_LINE STATUS
report() {
  local status=$2
  wait
  [ -n "$owns_run" ] || exit "$status"
  awk -F '\t' '
    BEGIN { printf "\n%-52s %7s %7s  %s\n", "step", "wall s", "CPU s", "result" }
    { printf "%-52s %7d %7d  %s\n", $1, $2, $3, $4; cpu += $3 }
    match($4, /[0-9]+ passed/) { passed += substr($4, RSTART, RLENGTH) }
    match($4, /[0-9]+ failed/) { failed += substr($4, RSTART, RLENGTH) }
    match($4, /[0-9]+ ignored/) { ignored += substr($4, RSTART, RLENGTH) }
    END {
      printf "%-52s %7d %7d  %d passed, %d failed, %d ignored\n",
        "total", '"$SECONDS"', cpu, passed, failed, ignored
    }' "$ZAJIL_TEST_RUN/steps"
  if [ "$status" -eq 130 ]; then
    printf '\n%s was INTERRUPTED, so it proves nothing. Its output is in %s\n' "$1" "$ZAJIL_TEST_RUN"
    exit 1
  fi
  if [ "$status" -ne 0 ] || cut -f 4 "$ZAJIL_TEST_RUN/steps" | grep -q '^FAILED'; then
    printf '\n%s FAILED. The output of each step is in %s\n' "$1" "$ZAJIL_TEST_RUN"
    exit 1
  fi
  if [ ${#filter[@]} -gt 0 ] && ! cut -f 4 "$ZAJIL_TEST_RUN/steps" | grep -qE ' [1-9][0-9]* passed'; then
    printf '\n%s FAILED: no test has run. Check the filter, or use ./test long for ignored tests.\n' "$1"
    exit 1
  fi
  if cut -f 4 "$ZAJIL_TEST_RUN/steps" | grep -q '^INCOMPLETE'; then
    printf '\n%s found no fault, but is INCOMPLETE: install the missing tools.\n' "$1"
    [ -z "${ZAJIL_TEST_REQUIRE_TOOLS:-}" ] || exit 1
    exit 0
  fi
  printf '\n%s passed\n' "$1"
  exit 0
}

run_until_failure() (
  set -e
  "$@"
)

run_in_background() {
  # A background job would otherwise ignore Ctrl-C.
  trap - INT QUIT
  work=$*
  trap 'note_early_end "$?" "$work"' EXIT
  "$@"
  exit
}

show_if_alone() {
  if [ -n "${ZAJIL_TEST_SIDE_BY_SIDE:-}" ]; then cat >/dev/null; else cat; fi
}

# Adds a row for background work that has failed outside of a step: STATUS COMMAND
note_early_end() {
  [ "$1" -eq 0 ] || printf '%s\t0\t0\tFAILED: ended early\n' "$2" >>"$ZAJIL_TEST_RUN/steps"
}

# Prints the result of a step, with the totals that the test runner has printed:
# STATUS LOG
describe_result() {
  awk -v status="$1" '
    /^test result: / { passed += $4; failed += $6; ignored += $8; has_tests = 1 }
    /^Ran [0-9]+ tests? in / && !status { passed = $2; has_tests = 1 }
    /^ℹ pass / { passed = $3; has_tests = 1 }
    /^ℹ (fail|cancelled) / { failed += $3 }
    /^ℹ skipped / { ignored = $3 }
    /^SKIPPED: / { skipped = 1 }
    END {
      printf "%s", status ? "FAILED" : skipped ? "INCOMPLETE, because a tool is missing" : "ok"
      if (has_tests) printf ": %d passed", passed
      if (failed) printf ", %d failed", failed
      if (ignored) printf ", %d ignored", ignored
    }' "$2"
}
