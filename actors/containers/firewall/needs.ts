/** What containers need from the firewall of their host. Each has a file, which outlasts the agent. */
import { createHash } from 'node:crypto'
import type { NetworkInfo } from '../../../protocol/v1/container.ts'
import type { ContainerPaths } from '../paths.ts'
import { Slots } from '../slots.ts'

export type PrivatePort = NonNullable<NetworkInfo['private_ports']>[number]

/** A bridge for which the host is the gateway, or the device of a single container. */
export interface Bridge {
  readonly device: string
  /** The IPv4 networks behind it that take the host's address when they connect elsewhere. */
  readonly masqueraded: readonly string[]
  /** Other machines must not reach the addresses behind it. Default: if it has such networks. */
  readonly isClosed?: boolean
  readonly hasIpv6?: boolean
}

export interface Needs {
  readonly run: ContainerPaths
  readonly bootId: string
  readonly privatePorts: readonly PrivatePort[]
  readonly bridges: readonly Bridge[]
  /** Other machines must not reach the container's own address. */
  readonly isClosed?: boolean
  /** Directories of the CNI plugins. Absent if none has made rules for it. */
  readonly plugins?: readonly string[]
}

export const needsPrefix = 'container-'

export function needsFile({ control }: ContainerPaths): string {
  return needsPrefix + shortDigest(control, 32)
}

export function shortDigest(text: string, length = 8): string {
  return createHash('sha256').update(text).digest('hex').slice(0, length)
}

const turn = new Slots(1)

/** One at a time, so that no rule is restored for a container that has left its network. */
export async function inTurn<T>(work: () => Promise<T>): Promise<T> {
  const free = await turn.take(new AbortController().signal)
  return work().finally(free)
}
