/**
 * Finds out why the kernel has killed a process of a container. It counts the kill in the victim's group,
 * whichever limit was reached: the container's, one around it, one inside it, or the host's memory.
 */
import { dirname } from 'node:path'
import { mebibyte } from '../../src/base/bytes.ts'
import type { Ports } from '../../src/runtime/index.ts'
import type { Limitation } from './isolator.ts'
import { readText } from './record.ts'

export interface MemoryGroup {
  readonly folder: string
  readonly version: 1 | 2
  readonly limitMb: number
}

type Host = Pick<Ports, 'disk'>

const files = {
  1: {
    kills: 'memory.oom_control',
    peak: 'memory.max_usage_in_bytes',
    limit: 'memory.limit_in_bytes',
  },
  2: { kills: 'memory.events', peak: 'memory.peak', limit: 'memory.max' },
} as const

/** The allocation that fails may be a huge page. */
const SLACK_MB = 2

/** If the kernel has killed one process, the others may wait for it for ever, so all are ended. */
export async function memoryLimitation(
  own: MemoryGroup,
  host: Host,
): Promise<Limitation | undefined> {
  const { folder, version, limitMb } = own
  const { kills, peak } = files[version]
  const events = await readText(`${folder}/${kills}`, host)
  if (!/^oom_kill [1-9]/m.test(events)) return undefined
  const peakMb = await readMb(`${folder}/${peak}`, host)
  // The group of an image's processes repeats the limit.
  for (const each of [folder, `${folder}/task`])
    if (await hasRunOut({ ...own, folder: each }, host))
      return memoryLimitExceeded(limitMb, peakMb || limitMb)
  // A privileged container has set this limit itself, and deals with the kill.
  if (/^oom [1-9]/m.test(events)) return undefined
  const outer = await exhaustedParent(own, host)
  const cause = outer
    ? `the control group ${outer.folder} reached its ${outer.limitMb} MB`
    : 'the host ran out of memory'
  const used = peakMb > 0 ? `used at most ${peakMb} MB of` : 'was below'
  return {
    ...memoryLimitExceeded(limitMb, peakMb || limitMb),
    message: `Killed because ${cause}. The task ${used} its own limit of ${limitMb} MB`,
  }
}

export function memoryLimitExceeded(limitMb: number, usedMb: number): Limitation {
  return {
    reason: 'REASON_CONTAINER_LIMITATION_MEMORY',
    message: `Memory limit exceeded: limit ${limitMb} MB, peak ${usedMb} MB`,
    limitation: { resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: usedMb } }] },
  }
}

async function hasRunOut({ folder, version, limitMb }: MemoryGroup, host: Host): Promise<boolean> {
  if (version === 2) {
    // Before Linux 5.2, the second file has the local events.
    const events =
      (await readText(`${folder}/memory.events.local`, host)) ||
      (await readText(`${folder}/memory.events`, host))
    return /^oom [1-9]/m.test(events)
  }
  // Version 1 does not count this, but a group that never came near its limit cannot have run out.
  for (const peak of [files[1].peak, 'memory.memsw.max_usage_in_bytes'])
    if ((await readMb(`${folder}/${peak}`, host)) >= limitMb - SLACK_MB) return true
  return false
}

async function exhaustedParent(own: MemoryGroup, host: Host): Promise<MemoryGroup | undefined> {
  for (let folder = dirname(own.folder); folder !== '/'; folder = dirname(folder)) {
    const limitMb = await readMb(`${folder}/${files[own.version].limit}`, host)
    const parent = { ...own, folder, limitMb }
    if (limitMb > 0 && (await hasRunOut(parent, host))) return parent
  }
  return undefined
}

/** 0 if the file is missing, or says `max`. */
async function readMb(path: string, host: Host): Promise<number> {
  return Math.round(Number(await readText(path, host)) / mebibyte) || 0
}
