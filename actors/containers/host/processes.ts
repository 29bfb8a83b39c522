/**
 * Finds the processes of a container without control groups: its first ones, their sessions and mount
 * namespaces, and all descendants. It remembers the origin of each process, so a daemon stays with its
 * container, and most processes of the host are read only once.
 */
import type { Disk, Identity, Ports } from '../../../src/runtime/index.ts'
import { readText } from '../record.ts'

interface Origin extends Identity {
  readonly session: number
  readonly namespace: string
  parent: Origin | undefined
}

export interface ProcessLoad {
  readonly pid: number
  readonly gid: number
  readonly threads: number
  /** What it has allocated. A page that it shares with others counts for each of them. */
  readonly memoryMb: number
}

interface Table {
  readonly atMs: number
  readonly origins: Promise<Map<number, Origin>>
}

/** All containers of a host share one table, and read it again after this time. */
const freshMs = 100
const tables = new WeakMap<Disk, Table>()

function originsOf(ports: Ports): Table['origins'] {
  const before = tables.get(ports.disk)
  const atMs = ports.clock.monotonic()
  if (before !== undefined && atMs - before.atMs < freshMs) return before.origins
  const known = before?.origins.catch(() => undefined) ?? Promise.resolve(undefined)
  const origins = known.then((found) => readOrigins(found ?? new Map(), ports))
  tables.set(ports.disk, { atMs, origins })
  return origins
}

async function readOrigins(known: ReadonlyMap<number, Origin>, ports: Ports) {
  const origins = new Map<number, Origin>()
  const parents = new Map<Origin, number>()
  for (const pid of await listPids(ports)) {
    const before = known.get(pid)
    if (before !== undefined) {
      origins.set(pid, before)
      continue
    }
    const [text, namespace] = await Promise.all([read(pid, 'stat', ports), namespaceOf(pid, ports)])
    // The program's name in parentheses may contain any character.
    const [, parent, , session, ...rest] = text.slice(text.lastIndexOf(')') + 2).split(' ')
    const [startTime] = rest.slice(15)
    if (startTime === undefined) continue
    const origin = { pid, startTime, session: Number(session), namespace, parent: undefined }
    origins.set(pid, origin)
    parents.set(origin, Number(parent))
  }
  for (const [origin, pid] of parents) {
    const parent = origins.get(pid) ?? known.get(pid)
    // Its id may have been reused.
    if (Number(parent?.startTime) <= Number(origin.startTime)) origin.parent = parent
  }
  return origins
}

export async function processesOf(
  firsts: readonly Identity[],
  ports: Ports,
): Promise<ProcessLoad[]> {
  const origins = await originsOf(ports)
  const own = await namespaceOf('self', ports)
  const roots: Origin[] = []
  for (const { pid, startTime } of firsts) {
    const root = origins.get(pid)
    if (root?.startTime !== startTime) continue
    // Read now, because a first process may have been seen before it had its own.
    const namespace = await namespaceOf(pid, ports)
    // The parent is a launcher, whose namespace may belong to an earlier agent.
    const isShared = namespace === own || namespace === root.parent?.namespace
    roots.push({ ...root, namespace: isShared ? '' : namespace })
  }
  const belongs = (origin: Origin | undefined) => {
    for (let at = origin; at !== undefined; at = at.parent)
      for (const root of roots) if (isStartedUnder(root, at)) return true
    return false
  }
  const loads: ProcessLoad[] = []
  for (const { pid } of [...origins.values()].filter(belongs)) {
    const status = await read(pid, 'status', ports)
    const gid = sumOf(status, /^Gid:\s+\d+\s+(\d+)/gm)
    loads.push({ pid, gid, threads: threadsIn(status), memoryMb: memoryMbIn(status) })
  }
  return loads
}

function isStartedUnder(root: Origin, { pid, session, namespace, startTime }: Origin): boolean {
  const matches =
    pid === root.pid || session === root.pid || (namespace !== '' && namespace === root.namespace)
  // Linux reuses all three numbers, a namespace's at once, while zombies and ancestors stay in the table.
  return matches && Number(startTime) >= Number(root.startTime)
}

/** Counts a shared page once, which is much slower. */
export async function exactMemoryMb(all: readonly ProcessLoad[], ports: Ports): Promise<number> {
  let total = 0
  for (const { pid } of all) {
    const text = await read(pid, 'smaps_rollup', ports)
    const exactMb = sumOf(text, /^(?:Pss_Anon|Pss_Shmem|SwapPss):\s+(\d+)/gm) / 1024
    if (text.includes('Pss_Anon')) total += exactMb
    // Root in a container may not read it. A process that has begun to exit shows no memory in either file.
    else total += memoryMbIn(await read(pid, 'status', ports))
  }
  return total
}

/** The count that is under way on each host. It reads every process, so tasks that start together share it. */
const threadCounts = new WeakMap<Ports, Promise<Map<number, number>>>()

export async function threadsOfUser(uid: number, ports: Ports): Promise<number> {
  const count = () => threadsByUser(ports).finally(() => threadCounts.delete(ports))
  return (await threadCounts.getOrInsertComputed(ports, count)).get(uid) ?? 0
}

async function threadsByUser(ports: Ports): Promise<Map<number, number>> {
  const threads = new Map<number, number>()
  for (const pid of await listPids(ports)) {
    const status = await read(pid, 'status', ports)
    const uid = sumOf(status, /^Uid:\s+(\d+)/gm)
    threads.set(uid, (threads.get(uid) ?? 0) + threadsIn(status))
  }
  return threads
}

async function listPids({ disk }: Ports): Promise<number[]> {
  return (await disk.list('/proc')).map(Number).filter(Number.isInteger)
}

function memoryMbIn(status: string): number {
  return sumOf(status, /^(?:RssAnon|RssShmem|VmSwap):\s+(\d+)/gm) / 1024
}

function threadsIn(status: string): number {
  return sumOf(status, /^Threads:\s+(\d+)/gm)
}

function sumOf(text: string, numbers: RegExp): number {
  return [...text.matchAll(numbers)].reduce((sum, [, number]) => sum + Number(number), 0)
}

/** Empty if the process has ended. */
function read(pid: number, file: string, ports: Ports): Promise<string> {
  return readText(`/proc/${pid}/${file}`, ports).catch(() => '')
}

function namespaceOf(pid: number | 'self', { disk }: Ports): Promise<string> {
  return disk.readlink(`/proc/${pid}/ns/mnt`).catch(() => '')
}
