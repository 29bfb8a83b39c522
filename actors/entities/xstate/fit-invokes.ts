/**
 * Fits the stored children of a machine to the `invoke`s of a changed definition. XState names one by its state and
 * its place there, so after a change it would give a result to another, or to none. What is not certain is left as it
 * is, and `requireInvokes` then refuses the entity.
 */
import type { AnyStateMachine } from 'xstate'
import type { Turn } from '../define/turn.ts'
import { activeStates, INIT, isInline, type State } from './internals.ts'
import { machineOf, namingOf, outlineOf, stateWithId } from './outline.ts'
import { needsStandIn } from './stand-in.ts'
import { missingInvokes, type StoredChild, type StoredTree } from './stored.ts'
import type { Tree } from './tree.ts'

function invokesOf(state: State) {
  return state.invoke.map((invoke, index) => ({ ...invoke, naming: namingOf(state, index) }))
}

/** Inline logic has no name, so any two may be the same. */
function kindOf({ src }: { readonly src?: unknown }): unknown {
  return isInline(src) ? undefined : src
}

/** The id of a state with invokes that only their order tells apart. A version that swaps them would swap their inputs. */
export function stateWithTwins(root: AnyStateMachine): string | undefined {
  const machines = new Set([root])
  for (const machine of machines) {
    const { states, actors } = outlineOf(machine)
    for (const state of states.values()) {
      const kinds = invokesOf(state)
        .filter(({ naming }) => naming === 'place')
        .map(kindOf)
      if (new Set(kinds).size < kinds.length) return state.id
      for (const { src } of state.invoke) machines.add(machineOf(actors.get(src as string)) ?? root)
    }
  }
  return undefined
}

/** The `input` of each new `invoke`, by its id. */
type Inputs = Map<string, unknown>

/**
 * Changes `stored`, and the timers of the turn. New children still lack their inputs, which need the restored machine.
 * @param mayStart whether to start what is new. Only a new version does, since that has effects outside
 */
export function fitInvokes(
  machine: AnyStateMachine,
  stored: StoredTree,
  turn: Turn,
  mayStart: boolean,
): Inputs {
  const inputs: Inputs = new Map()
  const snapshot = machine.resolveState(stored as never)
  const stopped = (stored.stopped ?? []).map((path) =>
    path.replace(
      /^(\/\d+\.)([^/]+)$/,
      (_, place: string, id: string) => place + (stateWithId(machine, id)?.id ?? id),
    ),
  )
  const wanted = snapshot.status === 'active' ? activeStates(snapshot).flatMap(invokesOf) : []
  if (stored.status === 'done') return inputs
  const left = new Map(Object.entries(stored.children ?? {}))
  const children = new Map<string, StoredChild>()
  const renamed = new Map<string, string>()
  const keep = (former: string, { id, src }: (typeof wanted)[number]) => {
    if (former !== id) renamed.set(former, id)
    children.set(id, { ...left.get(former)!, src: src as string })
    left.delete(former)
  }
  for (const invoke of wanted) {
    const child = invoke.naming === 'id' ? left.get(invoke.id) : undefined
    // A child with the same id may have taken the place of this one.
    const isReplaced = stopped.includes(`/${invoke.id}`) && child?.src !== invoke.src
    if (child && !isReplaced && kindOf(child) === kindOf(invoke)) keep(invoke.id, invoke)
  }
  const open = wanted.filter(({ id }) => !children.has(id) && !stopped.includes(`/${id}`))
  for (const kind of new Set(open.map(kindOf))) {
    const invokes = open.filter((each) => kindOf(each) === kind)
    const isWanted = (key: string) => invokes.some(({ id }) => id === key)
    const former = [...left].filter(
      ([key, child]) => kindOf(child) === kind && (isWanted(key) || mayBeInvoked(child)),
    )
    const movable = former.flatMap(([key, child]) =>
      isWanted(key) || mayMove(key, child) ? key : [],
    )
    if (invokes.length === 1 && movable.length === 1) keep(movable[0]!, invokes[0]!)
    else if (invokes.length === movable.length && movable.every(isWanted))
      for (const invoke of invokes) keep(invoke.id, invoke)
    else if (former.length > 0 || !mayStart) return new Map()
    else
      for (const { id, src, input, systemId, onSnapshot } of invokes) {
        const logic = outlineOf(machine).actors.get(src as string)
        // Any other logic starts only in a transition.
        if (logic === undefined || !needsStandIn(logic)) continue
        inputs.set(id, input)
        const started = { status: 'active', run: turn.cx.newId() }
        const child = { src, snapshot: started, systemId, syncSnapshot: onSnapshot !== undefined }
        children.set(id, child as StoredChild)
      }
  }
  // What the machine no longer invokes ends.
  for (const [key, child] of left)
    if (!wasInvoked(machine, key, child) && !children.has(key)) children.set(key, child)
  const moved = (path: string) => {
    const former = [...renamed.keys()].find((id) => `${path}/`.startsWith(`/${id}/`))
    return former === undefined ? path : `/${renamed.get(former)}${path.slice(former.length + 1)}`
  }
  const formerOrder = Object.keys(stored.children ?? {}).map((key) => renamed.get(key) ?? key)
  const keys = [...formerOrder.filter((key) => children.has(key)), ...children.keys()]
  stored.children = Object.fromEntries(keys.map((key) => [key, children.get(key)!]))
  stored.stopped = stopped.map(moved)
  turn.timers = turn.timers.map((timer) =>
    timer.source === undefined
      ? timer
      : { ...timer, source: moved(timer.source), target: moved(timer.target!) },
  )
  return inputs
}

export function giveInputs({ root, snapshot }: Tree, inputs: Inputs): void {
  const args = { context: snapshot.context, event: { type: INIT }, self: root }
  for (const [id, input] of inputs)
    snapshot.children[id]!.getSnapshot().input = typeof input === 'function' ? input(args) : input
}

/** @throws Error if a result could get lost, or go to another `invoke` */
export function requireInvokes(tree: Tree, { stopped }: StoredTree): void {
  const wrong = missingInvokes(tree).find((path) => !stopped?.includes(path))
  if (wrong === undefined) return
  throw new Error(
    `its stored children do not fit the invoke ${wrong.slice(1)}. Give each invoke an id, raise version, and rename them in migrate. Or migrate to another state`,
  )
}

// A child without a session was stored by release 0.5. Only its key hints at whether it was invoked.

function mayBeInvoked({ session, invoked }: StoredChild): boolean {
  return invoked !== undefined || session === undefined
}

/** Whether an `invoke` with another id can be the same one. */
function mayMove(key: string, { src, session, invoked }: StoredChild): boolean {
  return isInline(src) || (session === undefined ? /^\d+\./.test(key) : invoked === 'place')
}

function wasInvoked(machine: AnyStateMachine, key: string, child: StoredChild): boolean {
  if (child.session !== undefined) return child.invoked !== undefined
  const [, stateId = ''] = /^\d+\.(.*)/s.exec(key) ?? []
  return (
    isInline(child.src) ||
    stateId.startsWith(`${machine.id}.`) ||
    stateWithId(machine, stateId) !== undefined
  )
}
