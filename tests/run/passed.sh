# shellcheck shell=bash
# Remembers the steps that have passed, so that `./test --continue` can skip them.
#
# A step takes part only if its caller names the files that it reads, in the variable `reads`. Its
# other inputs are its command, the settings of the tests, and the programs in `own_program` and
# PROGRAM. This compares the size, the mode and the modification time of each file.

# What a step reads from the checkout, as pathspecs of git. Rust files reach most steps only as a
# part of their programs. Markdown files and the browser's tests are read by few steps.
ALL_FILES='.'
DATA_AND_SCRIPTS=':!*.rs :!*.md'
DATA_OF_RUST_TESTS="$DATA_AND_SCRIPTS :!tests/console"

# Prints what a test program reads from the checkout: FOLDER/NAME
files_read_by() {
  case $1 in
    api/api | console/unit | model/unit | node/node | tests/interop | tests/repository/repository)
      echo "$ALL_FILES"
      ;;
    *) echo "$DATA_OF_RUST_TESTS" ;;
  esac
}

# Prints the other program that a test program starts, if any: FOLDER/NAME
program_started_by() {
  case $1 in
    node/*) echo "$target/debug/zajil" ;;
    tests/*) program_under_test ;;
    transport/web/server/*) echo "$target/debug/zajil-web-server" ;;
  esac
}

# Prints the file that holds the result of a step with its present inputs, or nothing if the inputs
# are not known: NAME COMMAND [ARGUMENT ...]
# The files of one test program, or else of one step, differ only after their last hyphen.
result_file() {
  local pathspecs hash owner=${own_program:-$1}
  [ -n "${reads:-}" ] && git ls-files --error-unmatch test &>/dev/null || return 0
  read -ra pathspecs <<<"$reads"
  hash=$({
    echo "$*"
    env | grep -E '^(ZAJIL_TEST_|PROPTEST_|CHROMIUM=|SCREENSHOTS=)' |
      grep -vE '^ZAJIL_TEST_(RUN|BUILD|CONTINUE|IS_PREPARED|SIDE_BY_SIDE)=' | sort
    {
      printf '%s\0' "${own_program:-}" "${PROGRAM:-}" "${ZAJIL_TEST_PREVIOUS:-}"
      git ls-files -z --cached --others --exclude-standard -- "${pathspecs[@]}"
    } | sort -z | xargs -0 stat --dereference --format='%n %a %s %.9Y' 2>&1 || true
  } | sha256sum)
  # Without Cargo's hash, a test program has the same name in both builds.
  [ -z "${own_program:-}" ] || owner=${own_program%-*}
  owner=${owner#"$target"/}
  echo "$target/test-runs/passed-${owner//[^a-zA-Z0-9]/_}-${hash%% *}"
}
