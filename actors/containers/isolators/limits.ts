/**
 * Enforces limits: a cpu weight, optionally a cpu cap, a memory limit beyond which the kernel ends
 * the container, and a maximum number of processes. The control groups contain everything that the
 * container starts, so nothing survives it. The values match Mesos. Swap counts as
 * memory, or a task could exceed its limit by all the swap of its host.
 */
import { basename, dirname } from 'node:path'
import { err, ok } from '../../../protocol/result.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { isRevocable, resources, scalarMillis } from '../../../src/resources/index.ts'
import type { Measure, Ports } from '../../../src/runtime/index.ts'
import type { ContainerConfig } from '../config.ts'
import { teamLimits } from '../confinement.ts'
import { groupUsage } from '../group-usage.ts'
import type { CgroupTree } from '../host/cgroup-tree.ts'
import { featureRefusal } from '../host/features.ts'
import type { Limits } from '../host/support.ts'
import type { Isolator } from '../isolator.ts'
import { type MemoryGroup, memoryLimitation, memoryLimitExceeded } from '../memory-kills.ts'
import type { ContainerPaths } from '../paths.ts'
import { isolatorConfig, readPlan } from '../plan.ts'
import { pause, readText, writeText } from '../record.ts'

export interface LimitsConfig {
  /** The folders to create, parents first. */
  readonly groups: readonly string[]
  /** The groups in which the process starts; the first contains all of its processes. */
  readonly enter: readonly string[]
  /** Paths and contents of the files to write, in order. */
  readonly files: ReadonlyArray<readonly [path: string, text: string]>
  /** File in which the kernel counts out-of-memory kills, and the limit in MB. */
  readonly memory?: MemoryGroup
  /** In version 1, the group that counts its CPU time. */
  readonly cpuacct?: string
  /** The group whose swap the agent measures, because the kernel cannot limit it. */
  readonly measured?: string
  /** The container in whose groups it runs, instead of having any. */
  readonly within?: ContainerPaths
}

const periodUs = 100_000
const quotaMinUs = 1000
export const memoryMinMb = 32
const hardMemory = /\/memory\.(max|limit_in_bytes|memsw\.limit_in_bytes)$/
/** Version 1 limits the sum of memory and swap. */
const withSwap = 'memory.memsw.limit_in_bytes'

const watchMs = 1000

/** Maximum time for the processes of a group to end, ms. */
const clearingMaxMs = 60_000

export const limits: Isolator<LimitsConfig> = {
  name: 'limits',
  isFileless: true,
  plan(containerConfig, { limits, missing }, run) {
    const { container, resources: list, limits: given, confinement } = containerConfig
    const required = teamLimits(containerConfig)
    const { within } = confinement ?? {}
    if (within !== undefined && Object.keys(required).length > 0)
      return ok(limits && { groups: [], enter: [], files: [], within })
    const asked = { ...given }
    for (const name of ['mem', 'pids'] as const) {
      const value = required[name]
      if (value === undefined) continue
      // See measured-limits.ts.
      if (missing[name] !== undefined) delete asked[name]
      else asked[name] = { value }
    }
    for (const name of ['cpus', 'mem', 'pids'] as const) {
      const reason = asked[name] && featureRefusal(name, missing)
      if (reason === undefined) continue
      if (Number.isFinite(amountOf(asked[name]))) return err(reason)
      // Without the feature there is no limit to lift.
      delete asked[name]
    }
    const config = limits && limitsConfigOf(limits, list, basename(run.sandbox), asked)
    const isHidden = limits?.tree.version === 2 && container?.mesos?.image !== undefined
    if (isHidden && config === undefined && container?.linux_info?.privileged)
      return ok(withoutLimits(`${limits.tree.folders.unified}/${basename(run.sandbox)}`))
    return ok(config && isHidden ? repeatedInside(config) : config)
  },
  async prepare(config, { run, ports, support }) {
    const { enter, files, within } = config
    if (within === undefined)
      return { cgroups: enter, limits: files, measure: countersOf(config, support.limits?.tree) }
    return { cgroups: await nestedCgroups(config, `nested-${basename(run.control)}`, ports) }
  },
  change(config, next) {
    const { memory } = config
    if (memory === undefined || (next.memory?.limitMb ?? 0) >= memory.limitMb) return next
    // Otherwise running processes could be killed for memory that they were allowed to use.
    const files = next.files.map(
      ([path, text]) => [path, hardMemory.test(path) ? bytes(memory.limitMb) : text] as const,
    )
    return { ...next, files, memory }
  },
  async update({ files }, _run, { disk }) {
    // The kernel keeps the limit of the sum at or above the memory limit. So it must rise first,
    // and is refused here if it falls.
    const sum = files.find(([path]) => basename(path) === withSwap)
    if (sum !== undefined) await writeText(disk, ...sum).catch(() => undefined)
    for (const [path, text] of files) await writeText(disk, path, text)
  },
  watch: {
    everyMs: () => watchMs,
    atEnd: true,
    async exceeded({ memory, measured }, _run, ports) {
      if (memory === undefined) return undefined
      const killed = await memoryLimitation(memory, ports)
      if (killed !== undefined || measured === undefined) return killed
      const usedMb = await swappingMb(measured, ports)
      return usedMb > memory.limitMb
        ? memoryLimitExceeded(memory.limitMb, Math.ceil(usedMb))
        : undefined
    },
  },
  usage: (config, _run, ports) => groupUsage(config, ports),
  destroy: ({ groups }, _run, ports) => removeGroups(groups, ports),
}

/** Ends their processes. */
export async function removeGroups(groups: readonly string[], ports: Ports): Promise<void> {
  const { processes, clock } = ports
  const deadline = clock.monotonic() + clearingMaxMs
  for (const group of groups) {
    while (!processes.clearGroup(group)) {
      if (clock.monotonic() > deadline) throw new Error(`cannot end the processes in ${group}`)
      await pause(ports)
    }
  }
}

/** The files in which the kernel counts what the container uses. */
function countersOf({ groups, cpuacct }: LimitsConfig, tree: CgroupTree | undefined): Measure {
  if (tree?.version === 2)
    return { cpu: `${groups[0]}/cpu.stat`, memory: `${groups[0]}/memory.peak` }
  const memory = groups.find((group) => dirname(group) === tree?.folders.memory)
  return {
    ...(cpuacct && { cpu: `${cpuacct}/cpuacct.usage` }),
    ...(memory && { memory: `${memory}/memory.max_usage_in_bytes` }),
  }
}

/** Groups for another process with the same limits that can end without the container. */
export async function nestedCgroups(
  config: LimitsConfig,
  name: string,
  ports: Ports,
): Promise<string[]> {
  const { within } = config
  const shared = within && isolatorConfig<LimitsConfig>(await readPlan(within, ports), 'limits')
  const { groups, enter } = shared ?? config
  if (groups.length === 0) throw new Error('the limits of its task are gone')
  const own = `${groups[0]}/${name}`
  await ports.disk.makeDirectory(own)
  return [own, ...enter.slice(1)]
}

/** The values to write for a container with this id; undefined if it has no limits. */
export function limitsConfigOf(
  { tree, ...always }: Limits,
  list: ContainerConfig['resources'],
  id: string,
  asked: NonNullable<ContainerConfig['limits']> = {},
): LimitsConfig | undefined {
  const { version, folders, countsSwap } = tree
  const given = resources(list)
  const cpus = (scalarMillis(given, 'cpus') ?? 0) / 1000
  const memMb = (scalarMillis(given, 'mem') ?? 0) / 1000
  const hasRevocableCpus = given.some((each) => each.name === 'cpus' && isRevocable(each))
  const cpusMax = amountOf(asked.cpus) ?? (always.cap ? cpus : undefined)
  const memMaxMb = amountOf(asked.mem) ?? (always.memory ? memMb : undefined)
  const pidsMax = amountOf(asked.pids) ?? (always.processes || undefined)
  const weighs = always.cpu || asked.cpus !== undefined
  const quota = String(Math.max(quotaMinUs, Math.round(periodUs * (cpusMax ?? 0))))
  const isCapped = cpusMax !== undefined && Number.isFinite(cpusMax)
  const isBound = memMaxMb !== undefined && Number.isFinite(memMaxMb)
  const isCounted = pidsMax !== undefined && Number.isFinite(pidsMax)
  const files: Array<readonly [string, string]> = []
  const counted = (folder: string) =>
    isBound && { memory: { folder, version, limitMb: Math.max(memoryMinMb, memMaxMb) } }
  if (version === 2) {
    const group = `${folders.unified}/${id}`
    // Limits apply to the groups below, so that the counters survive them.
    const task = `${group}/task`
    if (weighs)
      files.push([`${group}/cpu.weight`, weight(cpus, hasRevocableCpus ? 1 : 100, 1, 10_000)])
    if (isCapped) files.push([`${group}/cpu.max`, `${quota} ${periodUs}`])
    if (memMaxMb !== undefined) files.push([`${group}/memory.low`, bytes(memMb)])
    if (isBound) {
      files.push([`${group}/memory.max`, bytes(memMaxMb)])
      files.push([`${group}/memory.oom.group`, '1'])
      if (countsSwap) files.push([`${group}/memory.swap.max`, '0'])
    }
    if (isCounted) files.push([`${group}/pids.max`, String(pidsMax)])
    if (files.length === 0) return undefined
    const measured = isBound && !countsSwap && { measured: task }
    return { groups: [group, task], enter: [task], files, ...counted(group), ...measured }
  }
  const at = (controller: keyof typeof folders) => `${folders[controller]}/${id}`
  if (weighs)
    files.push([`${at('cpu')}/cpu.shares`, weight(cpus, hasRevocableCpus ? 10 : 1024, 2, 262_144)])
  if (isCapped) {
    files.push([`${at('cpu')}/cpu.cfs_period_us`, String(periodUs)])
    files.push([`${at('cpu')}/cpu.cfs_quota_us`, quota])
  }
  if (memMaxMb !== undefined)
    files.push([`${at('memory')}/memory.soft_limit_in_bytes`, bytes(memMb)])
  if (isBound) {
    files.push([`${at('memory')}/memory.limit_in_bytes`, bytes(memMaxMb)])
    if (countsSwap) files.push([`${at('memory')}/${withSwap}`, bytes(memMaxMb)])
    // A group at its limit then runs out of memory instead of swapping.
    else files.push([`${at('memory')}/memory.swappiness`, '0'])
  }
  if (isCounted) files.push([`${at('pids')}/pids.max`, String(pidsMax)])
  if (files.length === 0) return undefined
  const used = (['cpu', 'memory', 'pids'] as const)
    .map(at)
    .filter((group) => files.some(([path]) => path.startsWith(`${group}/`)))
  const cpuacct = folders.cpuacct && at('cpuacct')
  // Most hosts mount cpu and cpuacct together.
  const groups = [...new Set([at('freezer'), ...used, ...(cpuacct ? [cpuacct] : [])])]
  return { groups, enter: groups, files, ...counted(at('memory')), ...(cpuacct && { cpuacct }) }
}

/**
 * In version 2 the limits are on the parent of the processes' group, which a task in an image
 * cannot see. Runtimes such as Java's size their heaps by what they find in their own group.
 */
function repeatedInside(config: LimitsConfig): LimitsConfig {
  const [task = ''] = config.enter
  const controllers = new Set(config.files.map(([path]) => `+${basename(path).split('.')[0]}`))
  const files: LimitsConfig['files'] = [
    ...config.files,
    [`${dirname(task)}/cgroup.subtree_control`, [...controllers].join(' ')],
    ...config.files.map(([path, text]) => [`${task}/${basename(path)}`, text] as const),
  ]
  return { ...config, files }
}

/** A privileged container may limit its own groups, and only this tree has the controllers for that. */
function withoutLimits(group: string): LimitsConfig {
  const task = `${group}/task`
  // The launcher creates groups only if it has a file to write.
  return { groups: [group, task], enter: [task], files: [[`${group}/cgroup.max.depth`, 'max']] }
}

function bytes(mb: number): string {
  return String(Math.round(Math.max(memoryMinMb, mb) * mebibyte))
}

function amountOf(limit: { readonly value: number | 'Infinity' } | undefined): number | undefined {
  return limit && Number(limit.value)
}

function weight(cpus: number, perCpu: number, min: number, max: number): string {
  return String(Math.min(max, Math.max(min, Math.round(cpus * perCpu))))
}

/**
 * The memory that the processes of a group have allocated, in RAM and in swap. A page that several
 * of them share counts once.
 */
async function swappingMb(group: string, ports: Ports): Promise<number> {
  // Without swap the kernel's limit is enough, and the processes need not be examined.
  if (!/^SwapTotal: +[1-9]/m.test(await readText('/proc/meminfo', ports))) return 0
  let kilobytes = 0
  for (const pid of (await readText(`${group}/cgroup.procs`, ports)).match(/\d+/g) ?? []) {
    // It may have ended in the meantime.
    const text = await readText(`/proc/${pid}/smaps_rollup`, ports).catch(() => '')
    for (const [, amount] of text.matchAll(/^(?:Pss_Anon|SwapPss): +(\d+)/gm))
      kilobytes += Number(amount)
  }
  return kilobytes / 1024
}
