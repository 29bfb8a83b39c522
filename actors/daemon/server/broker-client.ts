/** An actor's connection to the broker of its own server. */
import type { BrokerClient, Daemon } from '../../../src/host/daemon/context.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { releaseAtEnd } from '../periodic.ts'

/**
 * Returns a function that gives the client, or undefined until the broker has been reached once.
 * From then on the client reconnects by itself. It closes when the actor ends.
 */
export function brokerClient(
  { ports }: Daemon,
  cx: Context,
): (signal: AbortSignal) => Promise<BrokerClient | undefined> {
  let client: BrokerClient | undefined
  releaseAtEnd(cx, () => client?.close())
  return async (signal) => {
    client ??= await ports.connect().catch(() => undefined)
    if (!signal.aborted) return client
    await client?.close()
    return undefined
  }
}
