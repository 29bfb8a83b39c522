# Passes if this member is part of a cluster with a manager. After a start it first waits until all shards have
# recovered. Later it ignores them: the recovery of another member must not take this one out of service.
set -e
health() { curl --fail --silent --show-error --noproxy '*' "http://127.0.0.1:$PORT_HTTP/_cluster/health?$1"; }

if [ ! -e recovered ]; then
  # While the manager still asks the members for their copies, no shard is initializing yet.
  health 'wait_for_status=yellow&wait_for_no_initializing_shards&wait_for_events=languid&timeout=3s' |
    grep -q '"number_of_in_flight_fetch":0'
  touch recovered
fi
health local | grep -q '"discovered_cluster_manager":true'
