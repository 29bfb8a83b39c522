/** examples/engines/kafka.toml, with Kafka's Java client. */
import { suite } from '../support/suite.ts'
import { program } from './programs.ts'
import { Cluster } from './support/cluster.ts'
import { keepsAcknowledgedWrites } from './support/durability.ts'

const test = suite('Kafka')
const cluster = new Cluster(test, { agents: 4 })

keepsAcknowledgedWrites(cluster, {
  service: 'kafka',
  async setUp() {
    await cluster.linkJava17()
    await cluster.link('/opt/kafka/libs', `${program('kafka')}/jars`)
    await cluster.apply('kafka')
    return `exec /opt/java17/bin/java -cp '/opt/kafka/libs/*' /opt/meseta/test/engines/clients/KafkaWriter.java`
  },
  replace: (_index, wipe) => wipe(),
})

test.run()
