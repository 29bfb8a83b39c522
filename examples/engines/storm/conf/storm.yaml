storm.zookeeper.servers: [zookeeper-0, zookeeper-1, zookeeper-2]
nimbus.seeds: [nimbus-0, nimbus-1]

# A topology starts once both members of Nimbus have its code, so that either can lead.
topology.min.replication.count: 2
nimbus.code.sync.freq.secs: 10

# By default, each of these waits ten minutes for a host that has lost power: a call, a worker that closes a connection,
# and a new leader before it moves any worker.
storm.thrift.socket.timeout.ms: 30000
storm.messaging.netty.flush_timeout_ms: 10000
supervisor.worker.heartbeats.max.timeout.secs: 30
