# shellcheck shell=bash
# The faults. Each function `fault_NAME` applies one, holds it and repairs it.

# Duration of most faults. It is well over the time after which a barrier must hold.
HOLD_S=25
# Duration of a cut between nodes. The remaining nodes must serve again well before its end.
CUT_S=45

# Records that the fault is in effect, and lets the customer pause and cancel a campaign.
applied() {
  mark applied
  signal world USR2
}

# Keeps the fault in effect: SECONDS
hold() {
  applied
  sleep "$1"
  mark healed
}

# Adds 20 to 50 ms to each round trip between nodes and servers, and loses 1 % of the packets.
add_latency() {
  slow_down "$NODES $SERVERS" "$NODES $SERVERS" 10 25 1
}

fault_calm() {
  hold "$HOLD_S"
}

fault_db_kill() {
  database kill --node 2
  hold "$HOLD_S"
  database start --node 2
}

fault_db_cut() {
  separate db-3 "$NODES $SERVERS"
  hold 35
  heal
}

fault_db_cut_from_servers() {
  separate db-1 "$SERVERS"
  hold 35
  heal
}

fault_db_slow_one() {
  slow_down db-2 "$NODES $SERVERS" 50 100 0
  hold "$HOLD_S"
  heal
}

fault_db_kill_all() {
  database kill
  applied
  restart_database
  mark healed
}

fault_node_cut_from_nodes() {
  separate node-3 "$NODES"
  hold "$CUT_S"
  heal
}

fault_node_one_way() {
  drop node-1 node-2
  hold "$CUT_S"
  heal
}

# Node 1 can still open connections, and its gossip works.
fault_node_link_blocked() {
  drop "$NODES" node-1 'tcp dport 7947'
  hold "$CUT_S"
  heal
}

fault_node_gossip_blocked() {
  separate node-3 "$NODES" 'udp dport 7946'
  hold 35
  heal
}

fault_node_cut_from_db() {
  separate node-2 "$SERVERS"
  hold "$HOLD_S"
  heal
}

fault_node_freeze() {
  signal node-1 STOP
  hold 30
  signal node-1 CONT
}

fault_node_kill() {
  end node-3 KILL
  hold "$HOLD_S"
  start_node node-3
}

# Unlike a kill, a power failure closes no connection.
fault_node_power() {
  separate node-2 "$NODES $SERVERS world"
  end node-2 KILL
  hold "$HOLD_S"
  heal
  start_node node-2
}

fault_rolling_restart() {
  local node
  applied
  for node in $NODES; do
    end "$node" TERM
    start_node "$node"
  done
  mark healed
}

fault_latency() {
  add_latency
  hold 35
  heal
}

fault_latency_and_kill() {
  add_latency
  sleep 3
  end node-3 KILL
  hold 35
  heal
  start_node node-3
}

# A machine with a node and a server loses its network.
fault_machine_with_both() {
  separate 'node-2 db-2' 'node-1 node-3 db-1 db-3 world'
  hold 40
  heal
}
