/** Asks a hosted module periodically whether its node may stay in the cluster. */
import { setTimeout as pause } from 'node:timers/promises'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import type { Connection, Transport } from '../../runtime/ports.ts'
import type { HostOptions } from './host.ts'

const intervalMs = 5000
/** Nobody knows how many will answer, so answers are collected for this long. */
const collectMs = 2000

/** Resolves with the module's sentence, if it ever has one. `signal` ends the watch. */
export async function watchRivals(
  { module, cluster, name: node }: HostOptions,
  transport: Transport,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (module.rival === undefined) return new Promise(() => {})
  let connection: Connection | undefined
  const askAll = async (subject: string, request: object) => {
    connection ??= await transport.connect({ name: `${node} rivals` })
    return collect(connection, subject, request, signal)
  }
  try {
    while (!signal.aborted) {
      // The node itself reports trouble with the broker.
      const objection = await module.rival({ cluster, node, askAll }).catch(() => undefined)
      if (objection !== undefined) return objection
      await pause(intervalMs, undefined, { signal }).catch(() => {})
    }
    return undefined
  } finally {
    await connection?.close()
  }
}

/** The answers of all who listen on the subject. */
export async function collect(
  connection: Connection,
  subject: string,
  request: object,
  signal: AbortSignal,
): Promise<unknown[]> {
  const inbox = `_INBOX.${crypto.randomUUID()}`
  const answers: unknown[] = []
  const subscription = connection.subscribe(inbox, ({ data, noResponders }) => {
    const decoded = noResponders ? undefined : decode(data)
    if (decoded?.ok) answers.push(decoded.value.value)
  })
  try {
    connection.publish(subject, encode(request), inbox)
    await pause(collectMs, undefined, { signal })
    return answers
  } finally {
    subscription.close()
  }
}
