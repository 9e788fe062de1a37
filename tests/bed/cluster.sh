# shellcheck shell=bash
# The three Cassandra servers and the three nodes, which are set up as docs/CLUSTER.md says.

# Starts the servers of tests/cql, but with the snitches that production servers have.
create_database() {
  local conf=$dir/cql/conf
  mkdir "$dir/cql"
  cp -r tests/cql/{conf,pom.xml,server} "$dir/cql"
  sed -i 's/SimpleSnitch/GossipingPropertyFileSnitch/; /^dynamic_snitch/d' "$conf/cassandra.yaml"
  printf 'dc=dc1\nrack=rack1\n' >"$conf/cassandra-rackdc.properties"
  tests/cql/server install
  database start --nodes 3 --machines zb-db --first-address "${ADDRESS[db-1]}" --base-port 9042 \
    --heap 768
}

# Runs a command of tests/cql/server: COMMAND [OPTION ...]
database() {
  on world "$dir/cql/server" "$@" --dir "$dir/db" >/dev/null
}

# Starts all servers again with their data, at the same time.
restart_database() {
  local number starts=() start
  for number in 1 2 3; do
    database start --node "$number" &
    starts+=($!)
  done
  for start in "${starts[@]}"; do wait "$start"; done
}

# Starts the nodes, and creates an account. `world.py` reads its API key from a file.
create_nodes() {
  local node
  on world env -i "$PROGRAM" cluster init --dir "$dir/keys" --nodes 3 >/dev/null
  od -An -N24 -tx1 /dev/urandom | tr -d ' \n' >"$dir/operator-token"
  for node in $NODES; do
    mkdir "$dir/$node"
    settings "$node" >"$dir/$node/zajil.toml"
    start_node "$node"
  done
  zajil node-1 account create 'My company' >/dev/null
  zajil node-1 key create first --limit 1000000 | grep -om 1 'sk_live_[A-Za-z0-9_]*' >"$dir/api-key"
}

# Starts a node, and waits until it is ready: NODE
start_node() {
  spawn "$1" "$1" env -i -C "$dir/$1" "$PROGRAM" serve
  zajil "$1" ready --wait 120s >/dev/null || fail "$1 is not ready: $(tail -n 5 "$dir/$1.log")"
}

# Runs a command of the program on a node: NODE ARGUMENT ...
zajil() {
  on "$1" env -i -C "$dir/$1" "$PROGRAM" "${@:2}"
}

# Prints the settings of a node: NODE
settings() {
  local address=${ADDRESS[$1]}
  cat <<TOML
[api]
listen = "$address:8080"

[operations]
listen = "$address:8081"
token = "$(cat "$dir/operator-token")"

[webhooks]
allow_networks = "${ADDRESS[world]}"

# The mock of Meta listens on the node's loopback, so that no cut keeps a node from sending.
[cloud]
base_url = "http://127.0.0.1:9100"

[cluster]
$(grep '^id' "$dir/keys/$1/cluster.toml")
node = ${1#node-}
keys = "$dir/keys/$1"
gossip = "$address:7946"
link = "$address:7947"
seeds = "${ADDRESS[node-1]}:7946, ${ADDRESS[node-2]}:7946, ${ADDRESS[node-3]}:7946"

[storage]
kind = "cql"
contact_points = "${ADDRESS[db-1]}:9042, ${ADDRESS[db-2]}:9042, ${ADDRESS[db-3]}:9042"
datacenter = "dc1"
TOML
}
