# shellcheck shell=bash
# Starts and signals the processes of the bed. Each has a file with its id and its start time, so
# that another process with the same id never gets a signal.

# Starts a process in the background, with its output in NAME.log: NAME MACHINE COMMAND ...
spawn() {
  setsid ip netns exec "zb-$2" "${@:3}" </dev/null >>"$dir/$1.log" 2>&1 9>&- &
  echo "$! $(start_time $!)" >"$dir/$1.pid"
  disown
}

# Sends a signal, and fails if the process does not run: NAME SIGNAL
signal() {
  local pid started
  [ -f "$dir/$1.pid" ] && read -r pid started <"$dir/$1.pid" &&
    [ -n "$started" ] && [ "$(start_time "$pid")" = "$started" ] && kill "-$2" "$pid" 2>/dev/null
}

# Sends a signal, and waits until the process has ended: NAME SIGNAL [SECONDS]
end() {
  local until=$((SECONDS + ${3:-60}))
  signal "$1" "$2" || return 0
  while signal "$1" 0; do
    [ "$SECONDS" -lt "$until" ] || fail "$1 does not end after the signal $2"
    sleep 0.1
  done
}

# Prints when a process was started, or nothing if it has ended: PID
start_time() {
  sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | awk '$1 != "Z" { print $20 }'
}
