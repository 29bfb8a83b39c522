/** Runs the steps in order, and undoes them in reverse (see step.ts). */
import { err, ok, type Result } from '../../protocol/result.ts'
import type { ResourceStatistics } from '../../protocol/v1/state.ts'
import { type Ports, parseGroup, recordSuffixes } from '../../src/runtime/index.ts'
import { timesOf } from './group-usage.ts'
import type { Means } from './host/support.ts'
import type { Additions, Limitation, Step, Wants, Work } from './isolator.ts'
import { checks } from './isolators/checks.ts'
import { disk } from './isolators/disk.ts'
import { docker } from './isolators/docker.ts'
import { fetch } from './isolators/fetch.ts'
import { gpus } from './isolators/gpus.ts'
import { image } from './isolators/image.ts'
import { imageVolumes } from './isolators/image-volumes.ts'
import { limits } from './isolators/limits.ts'
import { network } from './isolators/network.ts'
import { rights } from './isolators/privileges.ts'
import { quota } from './isolators/quota.ts'
import { secrets } from './isolators/secrets.ts'
import { volumes } from './isolators/volumes.ts'
import { planPath, setupPath } from './paths.ts'
import { pause, readText } from './record.ts'
import type { Run } from './run.ts'
import { unsupported } from './unsupported.ts'

/** Each step knows only its own part. */
// biome-ignore lint/suspicious/noExplicitAny: parts come from the plan of the very step that gets them.
const steps: readonly Step<any>[] = [
  ...[quota, secrets, volumes, fetch, image, imageVolumes, limits, rights, disk, gpus, network],
  ...[docker, checks],
]
/** Docker handles the rest itself. */
const besideDocker: readonly string[] = [quota, secrets, fetch, disk, docker, checks].map(
  ({ name }) => name,
)

const removalsMax = 250

/** How often to try to undo a step, and the first pause, which doubles, ms. */
const undoingsMax = 6
const undoingPauseMs = 50

/** Names of steps and their parts, in order. Empty for a plain process. */
export type Plan = ReadonlyArray<readonly [step: string, part: unknown]>

/** Plans the steps for a program, or returns what this agent cannot do. */
export function planOf(wants: Wants, means: Means, run: Run): Result<Plan> {
  const missing = unsupported(wants.container)
  if (missing !== undefined) return err(`this agent does not support ${missing}`)
  const plan: Array<readonly [string, unknown]> = []
  const isDocker = wants.container?.type === 'DOCKER'
  for (const step of steps) {
    if (isDocker && !besideDocker.includes(step.name)) continue
    const part = step.plan(wants, means, run)
    if (!part.ok) return err(part.error)
    if (part.value !== undefined) plan.push([step.name, part.value])
  }
  return ok(plan)
}

/** What this agent cannot do for the program, checked before its sandbox exists. */
export function problemOf(wants: Wants, means: Means): string | undefined {
  const plan = planOf(wants, means, { sandbox: '/sandbox', control: '/sandbox' })
  return plan.ok ? undefined : plan.error
}

/** Returns the steps' additions to the start of the process. */
export async function prepare(plan: Plan, work: Work): Promise<Additions> {
  const { run, ports, signal } = work
  if (named(plan).some(([{ isFileless }]) => !isFileless))
    await ports.disk.makeDirectory(setupPath(run))
  await ports.disk.writeFile(planPath(run), new TextEncoder().encode(`${JSON.stringify(plan)}\n`))
  let added: Additions = {}
  for (const [step, part] of named(plan)) {
    signal.throwIfAborted()
    const { mounts = [], env = {}, ...more } = await step.prepare(part, work)
    const all = [...(added.mounts ?? []), ...mounts]
    added = {
      ...added,
      ...more,
      env: { ...added.env, ...env },
      ...(all.length > 0 && { mounts: all }),
    }
  }
  signal.throwIfAborted()
  return added
}

/** The planned part of a step. */
export function partOf<Part>(plan: Plan, name: string): Part | undefined {
  return plan.find(([step]) => step === name)?.[1] as Part | undefined
}

/** The plan of a running container whose wishes have changed. It keeps all of its steps. */
export function changed(plan: Plan, next: Plan): Plan {
  return named(plan).map(([step, part]) => {
    const wanted = partOf(next, step.name)
    if (wanted === undefined) return [step.name, part]
    return [step.name, step.change?.(part, wanted) ?? wanted]
  })
}

/** Applies a changed plan. */
export async function update(plan: Plan, run: Run, ports: Ports): Promise<void> {
  for (const [step, part] of named(plan)) await step.update?.(part, run, ports)
}

/** The steps that enforce bounds, and how often to check them. */
export function boundsOf(plan: Plan): Array<{ readonly name: string; readonly everyMs: number }> {
  return named(plan).flatMap(([{ name, bound }, part]) =>
    bound === undefined ? [] : [{ name, everyMs: bound.everyMs(part) }],
  )
}

/** @param name of a step; without it, all that matter after the end of a container */
export async function limitationOf(
  plan: Plan,
  run: Run,
  ports: Ports,
  name?: string,
): Promise<Limitation | undefined> {
  for (const [step, part] of named(plan)) {
    const { bound } = step
    if (name === undefined ? !bound?.atEnd : step.name !== name) continue
    const limitation = await bound?.exceeded(part, run, ports)
    if (limitation !== undefined) return limitation
  }
  return undefined
}

/**
 * The usage that the control groups of a container and its steps know. A failed step does not hide
 * the others.
 */
export async function usageOf(run: Run, ports: Ports): Promise<Partial<ResourceStatistics>> {
  const plan = await readPlan(run, ports)
  const group = parseGroup(await readText(`${run.control}${recordSuffixes.pid}`, ports))
  const all = [
    group === undefined ? undefined : timesOf(group, ports),
    ...named(plan).map(async ([step, part]) => step.usage?.(part, run, ports)),
  ]
  const told = await Promise.allSettled(all)
  return Object.assign({}, ...told.map((each) => (each.status === 'fulfilled' ? each.value : {})))
}

/** Continues after a failure, and rejects with the first one. */
export async function undo(plan: Plan, run: Run, ports: Ports): Promise<void> {
  const failures: unknown[] = []
  for (const [step, part] of named(plan).reverse())
    await undoStep(step, part, run, ports).catch((error: unknown) => failures.push(error))
  if (failures.length > 0) throw failures[0]
  if (plan.length > 0) await removeSetup(run, ports)
}

/**
 * Tries again after a failure: processes that were just killed may still use a mount, and two actors
 * may destroy a container at the same time.
 */
async function undoStep<Part>(
  step: Step<Part>,
  part: Part,
  run: Run,
  ports: Ports,
  attempt = 1,
): Promise<void> {
  try {
    await step.destroy?.(part, run, ports)
  } catch (error) {
    if (attempt === undoingsMax) throw error
    await pause(ports, undoingPauseMs * 2 ** (attempt - 1))
    await undoStep(step, part, run, ports, attempt + 1)
  }
}

/** Processes that were just killed may still write there. */
export async function removeSetup(run: Run, ports: Ports, attempts = removalsMax): Promise<void> {
  try {
    await ports.disk.removeTree(setupPath(run))
    await ports.disk.removeTree(planPath(run))
  } catch (error) {
    if (attempts === 1) throw error
    await pause(ports)
    await removeSetup(run, ports, attempts - 1)
  }
}

/** The plan of a container that may have been started before the agent restarted. */
export async function readPlan(run: Run, ports: Ports): Promise<Plan> {
  const text =
    (await readText(planPath(run), ports)) ||
    // Where earlier versions wrote it.
    (await readText(`${setupPath(run)}/plan`, ports))
  // If the plan is incomplete, no step has begun.
  return text.endsWith('\n') ? (JSON.parse(text) as Plan) : []
}

function named(plan: Plan) {
  return plan.flatMap(([name, part]) => {
    const step = steps.find((each) => each.name === name)
    return step === undefined ? [] : [[step, part] as const]
  })
}
