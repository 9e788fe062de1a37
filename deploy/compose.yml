# Test cluster on one machine: three Zajil nodes, three ScyllaDB nodes, Prometheus and Grafana.
#
#   docker compose --file deploy/compose.yml up --build --detach
#   docker compose --file deploy/compose.yml exec zajil-1 zajil account create "Me"
#
# The APIs are on 127.0.0.1:8080, :8180 and :8280, operations on :8081, :8181 and :8281,
# Prometheus on :9090, Grafana on :3000. For production, run each Zajil node and each ScyllaDB node
# on its own machine. There is no load balancer here: docs/CLUSTER.md has the health checks for one.
#
# THIS FILE HAS NEVER BEEN RUN, because no container engine was available. `deploy/check` checks its
# references.

name: zajil

x-scylla: &scylla
  image: scylladb/scylla:2025.4
  networks: [zajil]
  healthcheck:
    test: ["CMD-SHELL", "cqlsh -e 'SELECT key FROM system.local' $$(hostname -i)"]
    interval: 5s
    timeout: 5s
    retries: 60
  restart: unless-stopped

x-engine: &engine
  image: zajil
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  depends_on:
    keys: { condition: service_completed_successfully }
    scylla-1: { condition: service_healthy }
    scylla-2: { condition: service_healthy }
    scylla-3: { condition: service_healthy }
  # The default of `node.drain_timeout` (20 s), plus 35 s for a store that closes slowly.
  stop_grace_period: 55s
  restart: unless-stopped

x-settings: &settings
  ZAJIL__STORAGE__KIND: cql
  ZAJIL__STORAGE__CONTACT_POINTS: scylla-1:9042,scylla-2:9042,scylla-3:9042
  ZAJIL__STORAGE__KEYSPACE: zajil
  # The connections to the database stay on this machine. Between machines, encrypt them: see
  # docs/CLUSTER.md. Containers change their addresses, so let all certificates share a name.
  # ZAJIL__STORAGE__TLS_CA: /keys/database/ca.pem
  # ZAJIL__STORAGE__TLS_CERTIFICATE: /keys/database/client.pem
  # ZAJIL__STORAGE__TLS_KEY: /keys/database/client-key.pem
  # ZAJIL__STORAGE__TLS_SERVER_NAME: scylla
  ZAJIL__CLUSTER__ID: zajil-compose
  ZAJIL__CLUSTER__SEEDS: 10.89.7.11:7946,10.89.7.12:7946,10.89.7.13:7946

services:
  # The nodes start one after the other, because ScyllaDB nodes must join singly. Each node is in
  # its own rack, because a keyspace with tablets needs as many racks as replicas. Without
  # `--commitlog-sync=batch`, a power failure could lose messages and send others twice.
  scylla-1:
    <<: *scylla
    command: ["--endpoint-snitch=GossipingPropertyFileSnitch", "--dc=dc1", "--rack=rack1", "--seeds=scylla-1", "--smp=1", "--memory=1G", "--overprovisioned=1", "--commitlog-sync=batch"]
    volumes: ["scylla-1:/var/lib/scylla"]
  scylla-2:
    <<: *scylla
    command: ["--endpoint-snitch=GossipingPropertyFileSnitch", "--dc=dc1", "--rack=rack2", "--seeds=scylla-1", "--smp=1", "--memory=1G", "--overprovisioned=1", "--commitlog-sync=batch"]
    volumes: ["scylla-2:/var/lib/scylla"]
    depends_on:
      scylla-1: { condition: service_healthy }
  scylla-3:
    <<: *scylla
    command: ["--endpoint-snitch=GossipingPropertyFileSnitch", "--dc=dc1", "--rack=rack3", "--seeds=scylla-1", "--smp=1", "--memory=1G", "--overprovisioned=1", "--commitlog-sync=batch"]
    volumes: ["scylla-3:/var/lib/scylla"]
    depends_on:
      scylla-2: { condition: service_healthy }

  # Creates the keys and certificates once. The nodes on this machine share the volume. If the nodes
  # run on several machines, copy to each machine only the folder of its node, and not the key of
  # the authority.
  keys:
    image: zajil
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    user: "0"
    entrypoint:
      - sh
      - -c
      - "[ -e /keys/cluster ] || zajil cluster init --dir /keys/cluster --name zajil-compose --nodes 3; chown -R zajil /keys"
    volumes: ["keys:/keys"]
    network_mode: none

  # Nodes publish the gossip and link addresses that are set here, so the containers need fixed IP
  # addresses.
  zajil-1:
    <<: *engine
    environment:
      <<: *settings
      ZAJIL__CLUSTER__NODE: 1
      ZAJIL__CLUSTER__GOSSIP: 10.89.7.11:7946
      ZAJIL__CLUSTER__LINK: 10.89.7.11:7947
      ZAJIL__CLUSTER__KEYS: /keys/cluster/node-1
    networks: { zajil: { ipv4_address: 10.89.7.11 } }
    volumes: ["zajil-1:/var/lib/zajil", "keys:/keys:ro"]
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:8081:8081"]
  zajil-2:
    <<: *engine
    environment:
      <<: *settings
      ZAJIL__CLUSTER__NODE: 2
      ZAJIL__CLUSTER__GOSSIP: 10.89.7.12:7946
      ZAJIL__CLUSTER__LINK: 10.89.7.12:7947
      ZAJIL__CLUSTER__KEYS: /keys/cluster/node-2
    networks: { zajil: { ipv4_address: 10.89.7.12 } }
    volumes: ["zajil-2:/var/lib/zajil", "keys:/keys:ro"]
    ports: ["127.0.0.1:8180:8080", "127.0.0.1:8181:8081"]
  zajil-3:
    <<: *engine
    environment:
      <<: *settings
      ZAJIL__CLUSTER__NODE: 3
      ZAJIL__CLUSTER__GOSSIP: 10.89.7.13:7946
      ZAJIL__CLUSTER__LINK: 10.89.7.13:7947
      ZAJIL__CLUSTER__KEYS: /keys/cluster/node-3
    networks: { zajil: { ipv4_address: 10.89.7.13 } }
    volumes: ["zajil-3:/var/lib/zajil", "keys:/keys:ro"]
    ports: ["127.0.0.1:8280:8080", "127.0.0.1:8281:8081"]

  prometheus:
    image: prom/prometheus:v2.53.0
    networks: [zajil]
    volumes:
      - ./prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./prometheus/rules.yml:/etc/prometheus/rules.yml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped

  # Shows the dashboards without a login, because only this machine can reach Grafana.
  grafana:
    image: grafana/grafana:11.6.0
    networks: [zajil]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/etc/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    ports: ["127.0.0.1:3000:3000"]
    restart: unless-stopped

networks:
  zajil:
    ipam:
      config: [{ subnet: 10.89.7.0/24 }]

volumes: { scylla-1: , scylla-2: , scylla-3: , zajil-1: , zajil-2: , zajil-3: , keys: , prometheus: , grafana: }
