/**
 * Compares the replicas of the registry's log position by position, through an actor on a node of
 * its own. Replicas must have learned the same content for each position.
 */
import { CatchUp, Positions, Read } from '../../protocol/log/index.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import { systemPorts } from '../../src/adapters/index.ts'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { type Context, child, pid, startNode, table } from '../../src/runtime/index.ts'

export interface LogAudit {
  /** Number of positions that at least two replicas have learned. */
  readonly compared: number
  /** Sentences about positions where replicas differ. */
  readonly differences: readonly string[]
}

/** A replica that was isolated until just now may have to ask the others again. */
const askMs = 30_000

export async function auditLog(
  servers: readonly string[],
  replicas: readonly string[],
): Promise<LogAudit> {
  let auditor: Context | undefined
  const node = await startNode({
    name: `auditor-${process.pid}`,
    ports: systemPorts({ transport: natsTransport({ servers }), log: { level: 'error' } }),
    children: [
      child({
        id: 'auditor',
        args: undefined,
        behaviour: table({
          label: 'auditor',
          messages: [],
          init(_args, cx) {
            auditor = cx
          },
          handlers: {},
        }),
      }),
    ],
  })
  const ask = <M extends Message>(replica: string, message: M, body: Payload<M>) =>
    new Promise<Reply<M>>((resolve, reject) => {
      const turn = () =>
        auditor!.ask(pid('log', replica), message, body, { timeoutMs: askMs }, (outcome) => {
          if (outcome.ok) resolve(outcome.value)
          else reject(new Error(`${replica}: ${outcome.error.message}`))
        })
      node.call(node.cell('auditor')!, turn)
    })
  try {
    // Up to the highest known position, since live masters continue to write.
    const ends = replicas.map(async (name) => (await ask(name, Positions, {})).learned)
    const to = Math.max(...(await Promise.all(ends)))
    return compareReplicas(
      await Promise.all(replicas.map(async (name) => [name, await read(ask, name, to)])),
      to,
    )
  } finally {
    await node.stop()
  }
}

type Ask = <M extends Message>(replica: string, message: M, body: Payload<M>) => Promise<Reply<M>>

/** What a replica has learned. */
export interface Learned {
  readonly begin: number
  /** Appended data in hexadecimal by position. Other positions are fillers and truncations. */
  readonly appended: ReadonlyMap<number, string>
}

/** Makes a replica learn everything up to this position, and reads it. */
async function read(ask: Ask, replica: string, to: number): Promise<Learned> {
  await ask(replica, CatchUp, { to })
  const { begin } = await ask(replica, Positions, {})
  const appended = new Map<number, string>()
  for (let from = begin; from <= to;) {
    const { entries, next } = await ask(replica, Read, { from, to })
    for (const { position, data } of entries) {
      appended.set(position, Buffer.from(data).toString('hex'))
    }
    from = next
  }
  return { begin, appended }
}

/** Compares what the replicas have learned up to this position. */
export function compareReplicas(
  replicas: ReadonlyArray<readonly [name: string, learned: Learned]>,
  to: number,
): LogAudit {
  const differences: string[] = []
  const [first, ...others] = replicas
  let compared = 0
  for (const [name, { begin, appended }] of others) {
    for (let position = Math.max(begin, first![1].begin); position <= to; position++) {
      compared++
      if (appended.get(position) !== first![1].appended.get(position)) {
        differences.push(`position ${position} differs between ${first![0]} and ${name}`)
      }
    }
  }
  return { compared, differences }
}
