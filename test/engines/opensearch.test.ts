/**
 * examples/engines/opensearch.toml, with OpenSearch's Python client.
 *
 * In production mode, OpenSearch needs 65,535 open files and a higher `vm.max_map_count`. Test hosts have the limits of
 * their machine, which may be lower. So here the members run in development mode, in which they talk to each other on
 * loopback, and a sidecar carries that to the other hosts by their names.
 */
import { suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster } from './support/cluster.ts'
import { keepsAcknowledgedWrites } from './support/durability.ts'

const test = suite('OpenSearch')
const cluster = new Cluster(test, { agents: 4 })

/** Member N listens on 127.0.0.1N. */
const onLoopback = [
  '-Etransport.bind_host=127.0.0.1$MESETA_INDEX',
  '-Etransport.publish_host=127.0.0.1$MESETA_INDEX',
  '-Etransport.port=9300',
  '-Ediscovery.seed_hosts=127.0.0.10,127.0.0.11,127.0.0.12',
]

const relay = `
for member in 0 1 2; do
  if [ $member = $MESETA_INDEX ]
  then socat TCP-LISTEN:$PORT_PEER,fork,reuseaddr,nodelay TCP:127.0.0.1$member:9300,nodelay &
  else socat TCP-LISTEN:9300,bind=127.0.0.1$member,fork,reuseaddr,nodelay TCP:opensearch-$member:9300,nodelay &
  fi
done
wait`

keepsAcknowledgedWrites(cluster, {
  service: 'opensearch',
  async setUp() {
    const prefix = program('opensearch')
    // The package of conda-forge lacks two folders of the release archive.
    await cluster.link('/opt/opensearch', `${prefix}/libexec/opensearch`)
    await cluster.link('/opt/opensearch/jdk', `${prefix}/lib/jvm`)
    for (const host of cluster.agents) await host.run('mkdir /opt/opensearch/plugins && sync -f /')
    await cluster.apply('opensearch', {
      env: { OPENSEARCH_JAVA_OPTS: '-XX:TieredStopAtLevel=1' },
      edit: ({ service: { opensearch } }) =>
        Object.assign(opensearch!, {
          command: `${String(opensearch!.command).trimEnd()} ${onLoopback.join(' ')}`,
          sidecar: { relay: { command: relay } },
          mem: '800MB',
        }),
    })
    return `exec ${prefix}/bin/python /opt/meseta/test/engines/clients/opensearch_writer.py`
  },
  replace: (_index, wipe) => wipe(),
})

test.run()
