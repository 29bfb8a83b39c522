# OpenSearch fills in the variables.
cluster.name: opensearch
node.name: ${MESETA_INSTANCE}
cluster.initial_cluster_manager_nodes: ${MESETA_INSTANCES}
discovery.seed_hosts: ${SEED_HOSTS}

transport.bind_host: 0.0.0.0
transport.port: ${PORT_PEER}
transport.publish_host: ${MESETA_INSTANCE}
transport.publish_port: 9300

# Clients that ask for the members get the addresses of the hosts.
http.bind_host: 0.0.0.0
http.port: ${PORT_HTTP}
http.publish_host: ${MESETA_IP}
