#!/usr/bin/env bash
# Runs three nodes on this machine, sends a batch to 100,000 recipients, and kills one node meanwhile.
#
# Needs Java 17 and Maven. Data and logs are in target/three, which each run replaces.
set -euo pipefail
cd "$(dirname "$0")/.."
repository=$PWD
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
three=$target/three
nodes=()

step() { printf '\n== %s\n' "$*"; }

# Stops the processes that this script started and that still run.
stop_all() {
  local pids
  mapfile -t pids < <(jobs -pr)
  step "stopping nodes, simulator and database"
  [ ${#pids[@]} -eq 0 ] || kill "${pids[@]}" || true
  wait
  "$repository/tests/cql/server" stop --dir "$three/db"
  echo "logs and ledger: $three"
}

# Starts a node and waits until it is ready: NUMBER
start_node() {
  zajil serve --config three.toml --data-dir "node-$1" \
    --listen "127.0.0.1:818$1" --operations-listen "127.0.0.1:819$1" --set "cluster.node=$1" \
    --set "cluster.gossip=127.0.0.1:794$1" --set "cluster.link=127.0.0.1:795$1" >"node-$1.log" 2>&1 &
  nodes[$1]=$!
  until curl -sfo /dev/null "http://127.0.0.1:819$1/readyz"; do
    kill -0 "${nodes[$1]}" 2>/dev/null || { cat "node-$1.log" >&2; exit 1; }
    sleep 1
  done
}

step "building Zajil"
cargo build --release
export PATH="$target/release:$PATH"

step "starting the database"
rm -rf "$three"
mkdir -p "$three"
cd "$three"
trap stop_all EXIT
trap 'exit 130' INT TERM
database=$("$repository/tests/cql/server" start --dir "$three/db" --for $$)
cat >three.toml <<TOML
[storage]
kind = "cql"
contact_points = "$database"
replication = 1   # one server stores one copy

[cluster]
seeds = "127.0.0.1:7941, 127.0.0.1:7942, 127.0.0.1:7943"
TOML

step "starting the simulated WhatsApp and three nodes"
zajil simulator >simulator.log 2>&1 &
for node in 1 2 3; do start_node "$node"; done

step "waiting 30 s until each node owns a third of the 1,024 shards"
sleep 30
zajil cluster status --data-dir node-1

step "creating an account, an API key and nine numbers, through different nodes"
zajil account create "Me" --data-dir node-1
ZAJIL_API_KEY=$(zajil key create shop --permissions send_message,read_messages \
  --limit 100000 --data-dir node-2 | awk '$1 == "key" && $2 ~ /^sk_/ { print $2 }')
export ZAJIL_API_KEY
instances=()
for i in $(seq 9); do
  zajil number create "number-$i" --rate 200/s --address 127.0.0.1:9090 \
    --data-dir "node-$((i % 3 + 1))" >/dev/null
  instances+=(--number "number-$i")
done

step "sending to 100,000 recipients; node 2 is killed after 40 s"
{ echo recipient; seq -f '+96650%07.0f' 100000; } >guests.csv
zajil campaign send guests.csv "${instances[@]}" --content "Hello from three nodes" \
  --data-dir node-1 &
batch=$!
sleep 40
kill -9 "${nodes[2]}"
wait "$batch"

step "result"
shown=$(grep -c '"shown":true' ledger.ndjson)
twice=$(grep '"shown":true' ledger.ndjson | cut -d'"' -f4 | sort | uniq -d | wc -l)
echo "messages shown to recipients: $shown"
echo "messages shown twice: $twice"
if [ "$shown" -ne 100000 ] || [ "$twice" -ne 0 ]; then
  echo "Each of the 100,000 messages should have been shown exactly once." >&2
  exit 1
fi

step "draining node 3"
zajil cluster drain --data-dir node-3
zajil cluster status --data-dir node-1
