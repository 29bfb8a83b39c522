"""The client of support/durability.ts. It writes and reads at QUORUM."""
import select
import sys
from itertools import count

from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.policies import ConstantReconnectionPolicy, RoundRobinPolicy

profile = ExecutionProfile(RoundRobinPolicy(), consistency_level=ConsistencyLevel.QUORUM)
session = Cluster(
    ['cassandra-0', 'cassandra-1', 'cassandra-2'],
    execution_profiles={EXEC_PROFILE_DEFAULT: profile},
    reconnection_policy=ConstantReconnectionPolicy(5, max_attempts=None),
    protocol_version=4,
    connect_timeout=30,
    control_connection_timeout=30,
).connect()
replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"
session.execute(f'CREATE KEYSPACE test WITH replication = {replication}', timeout=120)
session.execute('CREATE TABLE test.numbers (n int PRIMARY KEY)', timeout=120)

for number in count(1):
    if select.select([sys.stdin], [], [], 0.25)[0]:
        break
    try:
        session.execute('INSERT INTO test.numbers (n) VALUES (%s)', [number], timeout=3)
        print('acknowledged', number, flush=True)
    except Exception as error:
        print(number, error, file=sys.stderr)

for row in session.execute('SELECT n FROM test.numbers', timeout=120):
    print('found', row.n)
