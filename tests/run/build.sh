# shellcheck shell=bash
# Builds the test programs, and runs them without Cargo, so that several can run at the same time.
#
# There are two builds. The quick build is that of `cargo zajil`, without linked phones and the
# cluster. The full build has all features, and clippy checks it while it is compiled.

# Crates that are not part of the quick build.
FULL_ONLY=(zajil-oidc zajil-web zajil-web-server zajil-bench)

# Runs a command of Cargo with the options of the chosen build: COMMAND [OPTION ...]
cargo_in_build() {
  if [ "$build" = quick ]; then
    cargo "$1" --locked --no-default-features --profile=dev "${@:2}"
  else
    RUSTC_WORKSPACE_WRAPPER=$PWD/tests/run/compiler \
      cargo "$1" --locked --all-features --profile=test "${@:2}"
  fi
}

# Prints the options of Cargo that select all packages of the chosen build.
whole_workspace() {
  echo --workspace
  [ "$build" = full ] || printf -- '--exclude=%s\n' "${FULL_ONLY[@]}"
}

# Builds test programs: [OPTION ...], which are options of Cargo that select packages and targets.
# Does nothing if `./test full` has already built all programs.
build_programs() {
  [ -z "${ZAJIL_TEST_IS_PREPARED:-}" ] || return 0
  required_step "$build build" compile "$@"
}

# Cargo's messages say where the programs are, and they include the warnings of earlier builds.
compile() {
  [ "$build" = quick ] || install_rust_components
  # `check_warnings` reads the messages, so the user's settings may not change their form.
  CARGO_TERM_COLOR=never CARGO_TERM_QUIET=false \
    cargo_in_build test --no-run --message-format=json-render-diagnostics "$@" \
    2> >(tee "$ZAJIL_TEST_RUN/diagnostics" | grep --line-buffered -v '^ *Executable ' >&2) \
    >"$ZAJIL_TEST_RUN/artifacts"
  local folder='"manifest_path":"\([^"]*\)/Cargo.toml"' kind='"kind":\["\([^"]*\)"'
  local name='"name":"\([^"]*\)"' is_test='"test":true},"features"' file='"executable":"\([^"]*\)"'
  sed -n "s|.*$folder.*$kind.*$name.*$is_test.*$file.*|\1\t\2\t\3\t\4|p" \
    "$ZAJIL_TEST_RUN/artifacts" |
    awk -F '\t' -v OFS='\t' -v root="$PWD/" '$2 != "proc-macro" {
      print substr($1, length(root) + 1), $2 == "test" ? $3 : "unit", $4
    }' | sort >"$ZAJIL_TEST_RUN/programs"
  [ -s "$ZAJIL_TEST_RUN/programs" ] || fail "Cargo has named no test program"
}

# Prints the programs that have been built, each as FOLDER/NAME. The name of the program with the
# unit tests of a crate is `unit`. For example: actors/simulation, actors/unit, tests/single.
built_programs() {
  cut -f 1,2 "$ZAJIL_TEST_RUN/programs" | tr '\t' /
}

# Runs a test program as a step: FOLDER/NAME [ARGUMENT ...], which are arguments of the program.
test_step() {
  named_test_step "$1" "$@"
}

# Like `test_step`, for a step that runs a part of a program: STEP FOLDER/NAME [ARGUMENT ...]
named_test_step() {
  own_program=$(file_of_program "$2") PROGRAM=$(program_started_by "$2") \
    reads=$(files_read_by "$2") step "$1" run_program "${@:2}"
}

# Prints the path of a test program, or nothing if it has not been built: FOLDER/NAME
file_of_program() {
  awk -F '\t' -v program="$1" '$1 "/" $2 == program { print $3 }' "$ZAJIL_TEST_RUN/programs"
}

# Like Cargo, this starts the program in the folder of its crate, and with the variable CARGO. Tests
# whose names begin with `manual_` or `subprocess_` are ignored tests that no group may start.
run_program() {
  local never=()
  [ -n "$own_program" ] || fail "the test program $1 has not been built"
  [[ " $* " != *-ignored\ * ]] || never=(--skip ::manual_ --skip ::subprocess_)
  cd "${1%/*}" || exit
  # Rust's test harness prints times only with an unstable option, which any value of
  # RUSTC_BOOTSTRAP allows. This value names no crate, so a compiler that a test starts stays stable.
  CARGO=$(command -v cargo) RUSTC_BOOTSTRAP=test_harness timeout --foreground "$time_limit" \
    "$own_program" -Zunstable-options --report-time "${never[@]}" "${@:2}"
}

# Runs test programs, of which a limited number runs at the same time: AT_ONCE PROGRAM ...
test_steps_side_by_side() (
  local at_once=$1 program running=0
  for program in "${@:2}"; do
    if [ "$running" -lt "$at_once" ]; then
      running=$((running + 1))
    else
      wait -n
    fi
    beside test_step "$program" "${filter[@]}"
  done
  wait
)

# Prints the path of the program under test, which scripts take from the variable PROGRAM.
program_under_test() {
  echo "$target/debug/zajil-under-test"
}
