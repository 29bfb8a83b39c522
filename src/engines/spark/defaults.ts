/** The settings of Spark that differ from its own defaults. Whatever the user sets overrides them. */
import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { isIP } from 'node:net'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { amountsOf } from '../../terminal/amounts.ts'

/** In MB. Spark refuses a smaller heap. */
const HEAP = { usual: 1024, least: 480 }
/** Spark's least memory beside the heap, in MB. */
export const OVERHEAD_MB = 384

export function defaultsFor(
  agents: ReadonlyArray<Pick<AgentState, 'total_resources'>>,
  { address, isQuiet }: { readonly address: string | undefined; readonly isQuiet: boolean },
): Record<string, string> {
  return {
    // Otherwise anyone who reaches the driver's port can run code in it.
    'spark.authenticate': 'true',
    'spark.authenticate.secret': randomBytes(32).toString('hex'),
    'spark.executor.memory': `${heapThatFits(agents)}m`,
    // Otherwise an executor that has written a shuffle may stay for as long as the application.
    'spark.dynamicAllocation.shuffleTracking.timeout': '5min',
    // Data that is lost with an executor that had to leave does not count against its stage.
    'spark.stage.ignoreDecommissionFetchFailure': 'true',
    'spark.scheduler.maxRetainedRemovedDecommissionExecutors': '1000',
    // Spark would use a host name, which the agents may be unable to resolve.
    ...(address !== undefined && {
      'spark.driver.host': isIP(address) === 6 ? `[${address}]` : address,
    }),
    ...(isQuiet && { 'spark.log.level': 'WARN' }),
  }
}

/** In MB. */
export function heapThatFits(agents: ReadonlyArray<Pick<AgentState, 'total_resources'>>): number {
  const largest = agents.reduce(
    (most, { total_resources }) => Math.max(most, amountsOf(total_resources).get('mem') ?? 0),
    0,
  )
  const room = Math.floor(largest / 1000) - OVERHEAD_MB
  return agents.length === 0 ? HEAP.usual : Math.max(HEAP.least, Math.min(HEAP.usual, room))
}

/** The address of this host on its route to the agents; undefined if there is none. */
export async function addressTowards(agents: readonly AgentState[]): Promise<string | undefined> {
  const all = agents.flatMap(({ agent_info }) => agent_info.ip ?? [])
  const ip = all.find((each) => !isLoopback(each)) ?? all[0]
  if (ip === undefined) return undefined
  const socket = createSocket(isIP(ip) === 6 ? 'udp6' : 'udp4')
  try {
    // This only looks up the route. It sends nothing.
    socket.connect(9, ip)
    await once(socket, 'connect')
    return socket.address().address
  } catch {
    return undefined
  } finally {
    socket.close()
  }
}

export function isLoopback(host: string): boolean {
  return /^(127\.|\[?::1\]?$|localhost$)/.test(host)
}
