# shellcheck shell=bash
# The network of the bed. Each machine is a namespace with one cable to a router, which drops or
# delays packets. The router has no other connection, so no packet leaves the bed.

NODES='node-1 node-2 node-3'
SERVERS='db-1 db-2 db-3'
SUBNET=10.77.0
ROUTER=$SUBNET.254
declare -A ADDRESS=(
  [node-1]=$SUBNET.1 [node-2]=$SUBNET.2 [node-3]=$SUBNET.3
  [db-1]=$SUBNET.11 [db-2]=$SUBNET.12 [db-3]=$SUBNET.13
  [world]=$SUBNET.20
)

# The routing table that sends packets through delay.c.
SLOW_ROUTES=100

# Runs a command on a machine: MACHINE COMMAND ...
on() {
  ip netns exec "zb-$1" "${@:2}"
}

create_network() {
  local machine
  ip netns add zb-router
  on router sh -c 'cd /proc/sys/net/ipv4 && echo 1 >ip_forward &&
    echo 0 | tee conf/all/rp_filter conf/default/rp_filter >/dev/null'
  for machine in "${!ADDRESS[@]}"; do
    ip netns add "zb-$machine"
    ip -n zb-router link add "$machine" type veth peer name eth0 netns "zb-$machine"
    ip -n zb-router address add "$ROUTER" peer "${ADDRESS[$machine]}" dev "$machine"
    ip -n zb-router link set "$machine" up
    ip -n "zb-$machine" address add "${ADDRESS[$machine]}" peer "$ROUTER" dev eth0
    ip -n "zb-$machine" link set eth0 up
    ip -n "zb-$machine" link set lo up
    ip -n "zb-$machine" route add "$SUBNET.0/24" via "$ROUTER"
  done
  ip -n zb-router tuntap add slow mode tun
  ip -n zb-router link set slow up txqueuelen 5000
  ip -n zb-router route add default dev slow table "$SLOW_ROUTES"
  on router nft 'add table ip bed; add chain ip bed cuts { type filter hook forward priority 0; }'
  cc -O2 -Wall -Wextra -Werror -o "$dir/delay" tests/bed/delay.c
}

remove_network() {
  local machine
  for machine in router "${!ADDRESS[@]}"; do
    [ ! -e "/run/netns/zb-$machine" ] || ip netns delete "zb-$machine"
  done
}

# Drops packets in one direction, or only those that an expression of nft matches:
# FROM_MACHINES TO_MACHINES [EXPRESSION]
drop() {
  local from to
  pairs "$1" "$2" | while read -r from to; do
    echo "add rule ip bed cuts ip saddr ${ADDRESS[$from]} ip daddr ${ADDRESS[$to]} ${3:-} drop"
  done | on router nft -f -
}

# Like `drop`, in both directions.
separate() {
  drop "$1" "$2" "${3:-}"
  drop "$2" "$1" "${3:-}"
}

# Delays and loses packets in each direction: MACHINES MACHINES MIN_MS MAX_MS LOSS_PERCENT
slow_down() {
  local from to
  spawn delay router "$dir/delay" slow "$3" "$4" "$5"
  # The device has a carrier once the program has opened it.
  until [[ $(ip -n zb-router link show slow) == *LOWER_UP* ]]; do
    signal delay 0 || fail "packets cannot be delayed: $(cat "$dir/delay.log")"
    sleep 0.05
  done
  { pairs "$1" "$2" && pairs "$2" "$1"; } | sort -u | while read -r from to; do
    echo "rule add iif $from to ${ADDRESS[$to]} lookup $SLOW_ROUTES"
  done | ip -n zb-router -batch -
}

# Ends all drops and delays.
heal() {
  on router nft flush chain ip bed cuts
  signal delay 0 || return 0
  ip -n zb-router rule flush table "$SLOW_ROUTES"
  # Let the delayed packets arrive.
  sleep 0.5
  end delay KILL
}

# Prints each machine of the first list with each other machine of the second: MACHINES MACHINES
pairs() {
  local from to
  for from in $1; do
    for to in $2; do
      [ "$from" = "$to" ] || echo "$from $to"
    done
  done
}
