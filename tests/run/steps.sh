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
  # The logs and results of a run are kept for a day, for looking into a failure and for continuing.
  find "$target/test-runs" -mindepth 1 -maxdepth 1 -mtime +0 -exec rm -rf {} +
  ZAJIL_TEST_RUN=$(mktemp -d "$target/test-runs/$(date +%H%M%S)-XXX")
  export ZAJIL_TEST_RUN
  touch "$ZAJIL_TEST_RUN/steps" "$ZAJIL_TEST_RUN/tests"
  owns_run=1
}

# Runs a step: NAME COMMAND [ARGUMENT ...]
#
# The output is shown as it arrives, unless other steps run at the same time. Then only the output
# of a failed step is shown, in one piece. The status of the command is left in `step_status`.
#
# Never call this function in a condition: bash would then ignore failures inside the command.
step() {
  local name="$group: $1" log TIMEFORMAT='%0R %0U %0S' elapsed user system result kept
  shift
  kept=$(result_file "$name" "$@")
  if [ -n "${ZAJIL_TEST_CONTINUE:-}" ] && [ -s "$kept" ]; then
    step_status=0
    end_step "$name" 0 0 "skipped, was $(cat "$kept")"
    return
  fi
  [ -z "$kept" ] || rm -f "$kept"
  log=$ZAJIL_TEST_RUN/${name//[^a-zA-Z0-9]/_}.log
  echo "== $name ..."
  set +e
  { time run_until_failure "$@" 2>&1; } 2>"$log.time" | tee "$log" | show_if_alone
  step_status=${PIPESTATUS[0]}
  set -e
  read -r elapsed user system <"$log.time"
  result=$(describe_result "$step_status" "$log")
  [ "$step_status" -eq 0 ] || [ -z "${ZAJIL_TEST_SIDE_BY_SIDE:-}" ] || cat "$log"
  # A pass with another filter or seed may have been luck.
  [[ $step_status -eq 0 || -z $kept ]] || rm -f "${kept%-*}"-*
  # An input may have changed while the step ran.
  if [[ -n $kept && $result == ok* && $kept == "$(result_file "$name" "$@")" ]]; then
    echo "$result" >"$kept"
  fi
  times_of_tests "$name" "$log" | flock "$ZAJIL_TEST_RUN" cat >>"$ZAJIL_TEST_RUN/tests"
  end_step "$name" "$elapsed" "$((user + system))" "$result"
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
  name_slowest_tests
  awk -F '\t' '
    BEGIN { printf "\n%-52s %7s %7s  %s\n", "step", "wall s", "CPU s", "result" }
    { printf "%-52s %7d %7d  %s\n", $1, $2, $3, $4; cpu += $3 }
    match($4, /[0-9]+ passed/) { passed += substr($4, RSTART, RLENGTH) }
    match($4, /[0-9]+ failed/) { failed += substr($4, RSTART, RLENGTH) }
    match($4, /[0-9]+ ignored/) { ignored += substr($4, RSTART, RLENGTH) }
    $4 ~ /^skipped/ { skipped++ }
    END {
      printf "%-52s %7d %7d  %d passed, %d failed, %d ignored\n",
        "total", '"$SECONDS"', cpu, passed, failed, ignored
      if (skipped) printf "Steps that were skipped, and count with their earlier result: %d\n", skipped
    }' "$ZAJIL_TEST_RUN/steps"
  if [ "$status" -eq 130 ]; then
    printf '\n%s was INTERRUPTED, and the table lacks the unfinished steps. The output is in %s\n' "$1" "$ZAJIL_TEST_RUN"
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

# Adds a row to the table: NAME ELAPSED_SECONDS CPU_SECONDS RESULT
end_step() {
  echo "== $1: $4 after $2 s"
  printf '%s\t%s\t%s\t%s\n' "$@" >>"$ZAJIL_TEST_RUN/steps"
}

# Prints the seconds, the step and the name of each test of Rust or Node.js: STEP LOG
# A test that runs alone can print text between its name and its time.
times_of_tests() {
  awk -v step="$1" -v OFS='\t' '
    /^test [^ ]+ (- should panic )?\.\.\. / { name = $2 }
    match($0, /(ok|FAILED) <[0-9.]+s>$/) { sub(/.*</, ""); print $0 + 0, step, name }
    /^ *(✔|✖) .* \([0-9.]+ms\)$/ {
      seconds = substr($NF, 2) / 1000
      sub(/^ *[^ ]+ /, "")
      sub(/ [^ ]+$/, "")
      print seconds, step, $0
    }' "$2"
}

name_slowest_tests() {
  [ -s "$ZAJIL_TEST_RUN/tests" ] || return 0
  LC_ALL=C sort --reverse --numeric-sort --output="$ZAJIL_TEST_RUN/tests" "$ZAJIL_TEST_RUN/tests"
  printf '\n%7s  slowest tests, of all in %s\n' "wall s" "$ZAJIL_TEST_RUN/tests"
  awk -F '\t' 'NR <= 10 { printf "%7.1f  %s: %s\n", $1, $2, $3 }' "$ZAJIL_TEST_RUN/tests"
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
