cluster_name: "${MESETA_SERVICE}"
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: SimpleSnitch
num_tokens: 16
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters:
      - seeds: "SEEDS"

# Members know each other by their names, which stay when a host gets another address.
listen_address: ${MESETA_IP}
broadcast_address: ${MESETA_INSTANCE}
storage_port: ${PORT_PEER}

# Clients get the addresses of the hosts, so they may also run outside the cluster.
rpc_address: 0.0.0.0
broadcast_rpc_address: ${MESETA_IP}
native_transport_port: ${PORT_CQL}

# A write is on the disk before it is acknowledged.
commitlog_sync: batch

# A member with a broken disk ends, so that the failure shows in "meseta service info".
disk_failure_policy: die
commit_failure_policy: die
