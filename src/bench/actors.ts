/** The benchmark of the runtime: messages and requests between actors, on one node and between two. */
import { systemPorts } from '../adapters/index.ts'
import { natsTransport } from '../adapters/nats/nats.ts'
import { startNode } from '../runtime/index.ts'
import { asker, type Counts, flooder, requestOf, sink, source } from './actor-load.ts'
import { askEcho } from './bare-nats.ts'
import { BenchError } from './failure.ts'
import {
  bareMessages,
  bareRate,
  type Figures,
  type Limit,
  type Load,
  limitOf,
  measure,
  warmUp,
} from './measure.ts'
import { clear, type Testbed } from './testbed.ts'
import { tracing } from './tracing.ts'

export interface ActorsCase {
  /** Two nodes are two processes, which talk over NATS. */
  readonly nodes: 1 | 2
  /** Of each payload. */
  readonly bytes: number
  /** Of requests. Absent: messages go one way, as fast as they are handled. */
  readonly in_flight?: number
  /** Requests and answers are frozen, so that a node does not copy them. */
  readonly frozen?: boolean
}

export interface ActorsResult extends ActorsCase, Figures {
  /** Absent on one node, where no message reaches the broker. */
  readonly bare_nats?: Limit
}

export async function measureActors(
  testbed: Testbed,
  given: ActorsCase,
  { durationMs }: { readonly durationMs: number },
): Promise<ActorsResult> {
  const { nodes, bytes, in_flight } = given
  testbed.progress('starting the nodes')
  if (nodes === 2) await testbed.hosts.master.start({ part: 'peer' })
  const figures = await underLoad(testbed, given, durationMs)
  if (nodes === 1) return { ...given, ...figures }
  const bare =
    in_flight === undefined
      ? await bareMessages(testbed, bytes, durationMs)
      : await bareRate(testbed, askEcho(testbed.nats, bytes, in_flight), durationMs)
  await clear(testbed)
  return { ...given, ...figures, bare_nats: limitOf(figures, bare) }
}

async function underLoad(
  testbed: Testbed,
  { nodes, bytes, in_flight, frozen = false }: ActorsCase,
  durationMs: number,
): Promise<Figures> {
  const counts: Counts = { items: 0, answers: 0, latenciesMs: [] }
  const other = nodes === 1 ? 'here' : 'peer'
  const driver =
    in_flight === undefined
      ? flooder(other, bytes)
      : asker(other, requestOf(bytes, frozen), in_flight, counts)
  const load: Load =
    in_flight === undefined
      ? { unit: 'messages', part: 'node', count: () => counts.items }
      : {
          unit: 'requests',
          part: 'node',
          count: () => counts.answers,
          latenciesMs: counts.latenciesMs,
        }
  const transport = natsTransport({ servers: [testbed.url] })
  const node = await startNode({
    name: 'here',
    ports: systemPorts({ transport, log: { level: 'error' } }),
    tracing,
    children: [sink(counts), source(), driver],
    onFailure: () => testbed.fail(new BenchError('the actors of the benchmark failed')),
  })
  try {
    await warmUp(testbed, load, 1, Math.min(durationMs / 3, 1000))
    return await measure(testbed, load, durationMs)
  } finally {
    await node.stop()
  }
}
