/**
 * Supervision as in OTP. Children are started in order and stopped in reverse. The strategy decides what is
 * restarted when a child dies. A child that dies too often takes its supervisor down, and the supervisor above
 * decides. Unlike in OTP, a child may wait before it is restarted (`backoff`); such restarts count like others.
 * A temporary child is never restarted, not even with its group.
 *
 * A child that names no `restart` is restarted after a crash, always with a back-off, and outside the limit. So bad
 * requests neither leave it dead nor end its node.
 */
import Type from 'typebox'
import { message } from '../../../protocol/schemas/message.ts'
import { parsePid } from '../pid.ts'
import { adviceOnLimit, isPausing, nextWaitMs } from './backoff.ts'
import { table } from './behaviour.ts'
import type { Cell } from './cell.ts'
import type { Behaviour, ChildSpec, Context, RestartKind } from './context.ts'
import { type ExitReason, isOrderly, SHUTDOWN } from './exit.ts'
import { expectNumber, warn } from './mistakes.ts'

/**
 * The reaction to the death of a child: `one_for_one` restarts it. `one_for_all` stops all others
 * and restarts all. `rest_for_one` stops those started after it, and restarts it and them.
 */
export type Strategy = 'one_for_one' | 'one_for_all' | 'rest_for_one'

export interface SupervisorOptions {
  readonly strategy: Strategy
  /**
   * If there are more restarts than this within `periodMs`, the supervisor gives up. Default 1 in
   * 5000.
   */
  readonly intensity: number
  readonly periodMs: number
}

const ROOT_ID = 'root'
const defaults: SupervisorOptions = { strategy: 'one_for_one', intensity: 1, periodMs: 5000 }
const strategies: readonly Strategy[] = ['one_for_one', 'one_for_all', 'rest_for_one']
const restartKinds: readonly RestartKind[] = ['permanent', 'transient', 'temporary']
const defaultBackoff = { minMs: 100, maxMs: 5000 }

/** Starts a child under a supervisor on the same node. The spec must be frozen (`Object.freeze`). */
export const StartChild = message(
  'START_CHILD',
  'Starts and supervises an additional child.',
  Type.Unknown(),
  Type.String(),
)
/** Stops a child and removes it. The answer says whether there was one. */
export const StopChild = message(
  'STOP_CHILD',
  'Stops and removes a child.',
  Type.String(),
  Type.Boolean(),
)

const messages = [StartChild, StopChild] as const

interface Child {
  readonly spec: ChildSpec
  cell: Cell | undefined
  restarts: number
  startedMs: number
  /** The next pause before a restart, ms; 0 = none so far. */
  backoffMs: number
}

interface State {
  readonly options: SupervisorOptions
  /** In the order of starting. */
  readonly children: Child[]
  /** Monotonic times of recent restarts. */
  readonly restarts: number[]
  /** Children that are to be stopped, if they live, and started again. */
  readonly group: Set<Child>
}

/** A supervisor of `children`. */
export function supervisor(
  id: string,
  children: readonly ChildSpec[],
  options: Partial<SupervisorOptions> = {},
): ChildSpec {
  const spec: ChildSpec<Args> = {
    id,
    behaviour,
    args: {
      children,
      options: { ...defaults, ...options },
    },
    restart: 'permanent',
    shutdownMs: Number.POSITIVE_INFINITY,
  }
  return spec as ChildSpec
}

/** A supervisor of one child. With a `backoff`, it has no limit, and treats a failure of the first start like any other. */
export function supervisorOf(
  id: string,
  spec: ChildSpec,
  options: Partial<SupervisorOptions>,
): ChildSpec {
  const limit = isPausing(spec.backoff) && { intensity: Number.POSITIVE_INFINITY }
  const plain = supervisor(id, [spec], { ...options, ...limit })
  const retriesStart = spec.backoff !== undefined && kindOf(spec) !== 'temporary'
  return { ...plain, args: { ...(plain.args as Args), retriesStart } }
}

/** The one actor of a node that has no parent. */
export function rootSpec(
  options: Partial<SupervisorOptions>,
  children: readonly ChildSpec[],
): ChildSpec {
  return supervisor(ROOT_ID, children, { intensity: 10, periodMs: 10_000, ...options })
}

interface Args {
  readonly children: readonly ChildSpec[]
  readonly options: SupervisorOptions
  readonly retriesStart?: boolean
}

const behaviour: Behaviour<Args> = table<State, typeof messages, Args>({
  label: 'supervisor',
  messages,
  init({ children, options, retriesStart }, cx) {
    for (const name of Object.keys(options))
      warnIfUnknown('option', name, Object.keys(defaults), 'it is ignored', cx)
    warnIfUnknown('strategy', options.strategy, strategies, `any restart crashes ${cx.id}`, cx)
    for (const name of ['intensity', 'periodMs'] as const)
      expectNumber(cellOf(cx), options[name], `${name} of a supervisor`)
    const state: State = { options, children: [], restarts: [], group: new Set() }
    for (const spec of children) {
      const child = newChild(spec, options, cx)
      state.children.push(child)
      const error = startChild(child, cellOf(cx))
      if (error === undefined) continue
      if (!retriesStart) throw error
      restart(state, child, { kind: 'crashed', detail: String(error) }, cx)
    }
    return state
  },
  handlers: {
    START_CHILD(state, spec, cx) {
      if (parsePid(cx.from).node !== cx.node) {
        cx.refuse({ code: 'DENIED', message: 'only actors on the same node can start children' })
        return
      }
      const child = newChild(spec as ChildSpec, state.options, cx)
      const error = startChild(child, cellOf(cx))
      if (error !== undefined) cx.refuse({ code: 'START_FAILED', message: String(error) })
      else {
        // Its id was free, so a former child of that id only waits for its restart.
        forget(state, child.spec.id, cx)
        state.children.push(child)
        cx.reply(child.cell!.self)
      }
    },
    STOP_CHILD(state, id, cx) {
      const child = forget(state, id, cx)
      const held = cx.hold()
      const { owner } = cellOf(cx)
      // Answered when the child is gone, so that its id is free again.
      const answer = () => owner.call(cellOf(cx), () => cx.answer(held, child !== undefined))
      if (child?.cell === undefined) answer()
      else owner.registry.stop(child.cell, SHUTDOWN, false, answer)
    },
  },
  exited(state, { pid, reason }, cx) {
    const child = state.children.find(({ cell }) => cell?.self === pid)
    if (child === undefined) return
    child.cell = undefined
    if (reason.fatal && cellOf(cx).phase === 'active') return cx.stop(undefined, reason)
    const kind = kindOf(child.spec)
    // It takes part in the pending restart of its group.
    if (state.group.has(child)) return
    if (child.spec.significant && kind !== 'permanent' && isOrderly(reason)) {
      if (cellOf(cx).phase === 'active') {
        const detail = reason.detail ?? `${child.spec.id} has ended`
        cx.stop(undefined, { ...reason, kind: 'shutdown', detail })
      }
      return
    }
    // Nothing will do its work, so the supervisor would wait for ever.
    if (child.spec.significant && kind === 'temporary' && cellOf(cx).phase === 'active')
      return cx.stop(undefined, reason)
    const hasFinished = kind === 'default' && isOrderly(reason)
    if (kind === 'temporary' || hasFinished) state.children.splice(state.children.indexOf(child), 1)
    else if (kind === 'permanent' || !isOrderly(reason)) restart(state, child, reason, cx)
  },
})

/** A significant child does the work of a job, so its crash must be the job's failure. */
function kindOf({ restart, significant }: ChildSpec): RestartKind | 'default' {
  return restart ?? (significant ? 'temporary' : 'default')
}

/** Removes the child of this id from the list, and ends its wait for a restart. */
function forget(state: State, id: string, cx: Context): Child | undefined {
  const index = state.children.findIndex((child) => child.spec.id === id)
  if (index < 0) return undefined
  cx.cancel(restartTimer(id))
  return state.children.splice(index, 1)[0]
}

function cellOf(cx: Context): Cell {
  return cx as Cell
}

/** Not an error, because programs with such a mistake run, and must keep running. */
function warnIfUnknown(
  what: string,
  given: string,
  known: readonly string[],
  effect: string,
  cx: Context,
): void {
  if (known.includes(given)) return
  cx.log('warn', `unknown ${what} '${String(given)}': ${effect}. Use one of ${known.join(', ')}`)
}

function newChild(spec: ChildSpec, options: SupervisorOptions, cx: Context): Child {
  if (spec.backoff !== undefined) checkBackoff(spec, options, cellOf(cx))
  warnIfUnknown('restart', spec.restart ?? 'transient', restartKinds, `${spec.id} is transient`, cx)
  return { spec, cell: undefined, restarts: 0, startedMs: 0, backoffMs: 0 }
}

function checkBackoff(spec: ChildSpec, options: SupervisorOptions, parent: Cell): void {
  if (kindOf(spec) === 'temporary')
    warn(parent, `the backoff of ${spec.id} has no effect, because it is temporary. Set restart`)
  else if (!isPausing(spec.backoff))
    warn(parent, `the backoff of ${spec.id} must be { minMs, maxMs }, both above 0`)
  // It would never wait twice. A higher limit may be meant, so that is explained when it is reached.
  else if (kindOf(spec) !== 'default' && options.intensity <= 1) {
    const advice = adviceOnLimit(spec, options)
    if (advice !== undefined) warn(parent, advice)
  }
}

/** Returns the exception of its init. */
function startChild(child: Child, parent: Cell): unknown {
  child.startedMs = parent.monotonic()
  const started = parent.owner.registry.start(child.spec, parent, child.restarts)
  if (!started.ok) return started.error
  child.cell = started.cell
  return undefined
}

function restart(state: State, child: Child, reason: ExitReason, cx: Context): void {
  if (cellOf(cx).phase !== 'active') return
  const now = cx.monotonic()
  if (kindOf(child.spec) !== 'default' && exceedsLimit(state, now)) {
    const { periodMs } = state.options
    const detail = `${state.restarts.length} failures in ${periodMs} ms, the last one of ${child.spec.id}`
    const advice = adviceOnLimit(child.spec, state.options)
    if (advice !== undefined) warn(cellOf(cx), advice)
    cx.log('error', detail)
    cx.stop(undefined, { kind: 'intensity', detail })
    return
  }
  const waitMs = backoffOf(child, now)
  cx.log('warn', `restarting ${child.spec.id}`, { reason, waitMs })
  if (waitMs === 0) restartGroup(state, child, cx)
  else cx.after(restartTimer(child.spec.id), waitMs, () => restartGroup(state, child, cx))
}

/** Counts a restart. */
function exceedsLimit({ restarts, options }: State, now: number): boolean {
  restarts.push(now)
  while ((restarts[0] ?? now) < now - options.periodMs) restarts.shift()
  return restarts.length > options.intensity
}

function restartTimer(id: string): string {
  return `restart ${id}`
}

function backoffOf(child: Child, now: number): number {
  const { spec } = child
  // Without a limit, only the back-off keeps a failing child from spinning.
  const needsOne = kindOf(spec) === 'default' && !isPausing(spec.backoff)
  const backoff = needsOne ? defaultBackoff : spec.backoff
  if (backoff !== undefined)
    child.backoffMs = nextWaitMs(backoff, child.backoffMs, now - child.startedMs)
  return child.backoffMs
}

/** The children that the strategy restarts together with `child`, in order. */
function groupOf(state: State, child: Child): readonly Child[] {
  switch (state.options.strategy) {
    case 'one_for_one':
      return [child]
    case 'one_for_all':
      return state.children
    case 'rest_for_one':
      return state.children.slice(state.children.indexOf(child))
  }
}

/** Stops the group in reverse order, then starts it in order. A running restart absorbs another group. */
function restartGroup(state: State, child: Child, cx: Context): void {
  const isUnderWay = state.group.size > 0
  for (const member of groupOf(state, child)) state.group.add(member)
  if (!isUnderWay) stopYoungest(state, cx)
}

function stopYoungest(state: State, cx: Context): void {
  const parent = cellOf(cx)
  const { owner } = parent
  for (let at = state.children.length - 1; at >= 0; at--) {
    const child = state.children[at] as Child
    if (child.cell === undefined || !state.group.has(child)) continue
    const { cell } = child
    child.cell = undefined
    let ended = false
    let waiting = false
    owner.registry.stop(cell, SHUTDOWN, false, () => {
      ended = true
      if (waiting) stopYoungest(state, cx)
    })
    if (!ended) {
      waiting = true
      return
    }
  }
  owner.call(parent, () => startGroup(state, cx))
}

function startGroup(state: State, cx: Context): void {
  const parent = cellOf(cx)
  // A child that joined after the last stop must still be stopped.
  if (state.children.some((child) => child.cell !== undefined && state.group.has(child))) {
    stopYoungest(state, cx)
    return
  }
  const group = state.children.filter((child) => state.group.has(child))
  state.group.clear()
  if (parent.phase !== 'active') return
  for (const child of group) {
    cx.cancel(restartTimer(child.spec.id))
    if (kindOf(child.spec) === 'temporary') {
      state.children.splice(state.children.indexOf(child), 1)
      continue
    }
    child.restarts++
    const error = startChild(child, parent)
    if (error === undefined) continue
    restart(state, child, { kind: 'crashed', detail: String(error) }, cx)
    // The others in its group start after it; alone, each starts independently.
    if (state.options.strategy !== 'one_for_one') return
  }
}
