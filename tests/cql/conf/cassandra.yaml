# Cassandra configuration of a small test node. The script `server` creates a copy for each node and
# replaces the words between @ signs.
#
# Timeouts, the variant of Paxos and the number of threads are not set here, because Zajil must work
# with the defaults of a server.
cluster_name: @CLUSTER@
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: SimpleSnitch
dynamic_snitch: false

# Each node has a fixed token, and every node is a seed. So nodes can start in any order, at the
# same time, and while others are down.
num_tokens: 1
initial_token: @TOKEN@
auto_bootstrap: false
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters:
      - seeds: "@SEEDS@"

# Drivers assume that all nodes have the same native port. So each node has its own address.
listen_address: @ADDRESS@
rpc_address: @ADDRESS@
native_transport_port: @NATIVE_PORT@
storage_port: @STORAGE_PORT@

data_file_directories: [ "@NODE@/data" ]
commitlog_directory: @NODE@/commitlog
hints_directory: @NODE@/hints
saved_caches_directory: @NODE@/saved_caches
cdc_raw_directory: @NODE@/cdc_raw

# The maximum size of a write is half a segment, so 4 MiB. This is less than on most servers, so
# that tests find oversized writes.
commitlog_segment_size: 8MiB
@COMMITLOG@

hinted_handoff_enabled: true
auto_snapshot: false

# Memory limits are low, so that several nodes can run while the machine builds.
disk_access_mode: standard
# With other allocation types, each table with writes uses at least 1 MiB. Tests create hundreds of
# tables.
memtable_allocation_type: unslabbed_heap_buffers
memtable_heap_space: 64MiB
memtable_offheap_space: 64MiB
file_cache_size: 32MiB
# The long form of the store's suite prepares all statements for each of its many keyspaces, which
# needs more than the default of 10 MiB. A full cache may evict a statement as soon as it is
# prepared, and the request then fails.
prepared_statements_cache_size: 48MiB
concurrent_compactors: 1

tombstone_failure_threshold: @TOMBSTONES@
