/**
 * Fits the stored children of a machine to the `invoke`s of a changed definition, when new code
 * loads an entity. A *child* is an actor that the machine has invoked or spawned. Its *key* is its
 * name in `snapshot.children`.
 *
 * An `invoke` without an `id` is named by *place*, which is its index and its state: the first
 * `invoke` of `order.paying` has the id `0.order.paying`. If new code puts a second `invoke` in
 * front, then `0.order.paying` names the new `invoke`. XState would give the result of the stored
 * child to the wrong `onDone`. After the state is renamed, XState would give the result to no
 * `onDone` at all.
 *
 * So `fitInvokes` gives each stored child the id that its `invoke` has now. If a match is not
 * certain, `fitInvokes` changes nothing. `requireInvokes` then refuses the entity if an `invoke`
 * lacks its child.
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

/**
 * The *kind* of a child or an `invoke` is its name in `setup({ actors })`, such as `charge`. A
 * child can only match an `invoke` of the same kind. Inline logic has no name, so all inline logic
 * is of one kind, `undefined`.
 */
function kindOf({ src }: { readonly src?: unknown }): unknown {
  return isInline(src) ? undefined : src
}

/**
 * Returns the id of a state with *twins*: two invokes of one kind, both without an `id`. Invoked
 * machines are searched too. `entity()` refuses such a machine.
 *
 * Example: `invoke: [{ src: 'mail', input: buyer }, { src: 'mail', input: seller }]`. If a later
 * version swapped the two, the child with the buyer's input would belong to the seller's `invoke`,
 * and nothing could detect the swap.
 */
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
 * Matches the root's stored children with the invokes of its active states. Changes `stored`, and
 * the paths in the timers of the turn.
 *
 * First, an `invoke` whose author gave it an `id` keeps the child with that key and the same kind.
 * The other invokes are matched kind by kind, by the first of these rules that applies:
 * - One `invoke` and one movable child (`mayMove`) belong together. Example: `invoke: charge`
 *   becomes `invoke: [audit, charge]`. The child `0.order.paying` is renamed to `1.order.paying`.
 * - If the invokes and the movable children have exactly the same ids, each child keeps its id.
 * - If other children of the kind may have been invoked, the match is not certain. Nothing changes.
 * - Otherwise the `invoke` is new, as `audit` is above, and gets a new child if `mayStart`. Without
 *   `mayStart`, nothing changes.
 * @param mayStart true only if the type's `version` has risen, because a new child acts on the
 *   outside
 * @returns the inputs of the new children. They need the restored machine, so `giveInputs` sets
 *   them later
 */
export function fitInvokes(
  machine: AnyStateMachine,
  stored: StoredTree,
  turn: Turn,
  mayStart: boolean,
): Inputs {
  const inputs: Inputs = new Map()
  const snapshot = machine.resolveState(stored as never)
  // These invokes have no child because the machine has stopped the child, and they must not start
  // again. An id by place follows a renamed machine: `/0.order.paying` becomes
  // `/0.purchase.paying`.
  const stopped = (stored.stopped ?? []).map((path) =>
    path.replace(
      /^(\/\d+\.)([^/]+)$/,
      (_, place: string, id: string) => place + (stateWithId(machine, id)?.id ?? id),
    ),
  )
  const wanted = snapshot.status === 'active' ? activeStates(snapshot).flatMap(invokesOf) : []
  if (stored.status === 'done') return inputs
  // The stored children that no `invoke` has matched yet.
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
    // The machine may have stopped the invoked child, and spawned other logic under the same id.
    const isReplaced = stopped.includes(`/${invoke.id}`) && child?.src !== invoke.src
    if (child && !isReplaced && kindOf(child) === kindOf(invoke)) keep(invoke.id, invoke)
  }
  // The invokes that still need a child.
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
        // Only a promise, callback or observable can be added to a stored snapshot. Other logic,
        // such as a child machine, starts only in a transition, so `requireInvokes` refuses the
        // entity.
        if (logic === undefined || !needsStandIn(logic)) continue
        inputs.set(id, input)
        const started = { status: 'active', run: turn.cx.newId() }
        const child = { src, snapshot: started, systemId, syncSnapshot: onSnapshot !== undefined }
        children.set(id, child as StoredChild)
      }
  }
  // An invoked child without a match ends, because the machine no longer invokes it. A spawned
  // child stays.
  for (const [key, child] of left)
    if (!wasInvoked(machine, key, child) && !children.has(key)) children.set(key, child)
  // A path names an actor by the keys that lead to it. If `a` is renamed to `b`, then the path
  // `/a/worker` becomes `/b/worker`.
  const moved = (path: string) => {
    const former = [...renamed.keys()].find((id) => `${path}/`.startsWith(`/${id}/`))
    return former === undefined ? path : `/${renamed.get(former)}${path.slice(former.length + 1)}`
  }
  // The children keep their stored order, and new children come last.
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

/**
 * Computes the `input` of each child that `fitInvokes` has added. An `input` function gets the
 * restored context and XState's initial event, because the event that entered the state is not
 * stored.
 */
export function giveInputs({ root, snapshot }: Tree, inputs: Inputs): void {
  const args = { context: snapshot.context, event: { type: INIT }, self: root }
  for (const [id, input] of inputs)
    snapshot.children[id]!.getSnapshot().input = typeof input === 'function' ? input(args) : input
}

/**
 * Requires a child for each `invoke` of an active state, unless the machine itself has stopped that
 * child.
 * @throws Error if a result could get lost, or go to another `invoke`
 */
export function requireInvokes(tree: Tree, { stopped }: StoredTree): void {
  const wrong = missingInvokes(tree).find((path) => !stopped?.includes(path))
  if (wrong === undefined) return
  throw new Error(
    `its stored children do not fit the invoke ${wrong.slice(1)}. Give each invoke an id, raise version, and rename them in migrate. Or migrate to another state`,
  )
}

/**
 * Whether a child may come from an `invoke`, and not from `spawn`. A child without a `session` is
 * of format 5, which lacks `invoked`. Such a child may be either.
 */
function mayBeInvoked({ session, invoked }: StoredChild): boolean {
  return invoked !== undefined || session === undefined
}

/**
 * Whether a child may belong to an `invoke` with another id. That is so for inline logic, and for a
 * child that is named by place, such as `0.order.paying`. Any other child has an id that its author
 * chose, so another id means another `invoke`.
 */
function mayMove(key: string, { src, session, invoked }: StoredChild): boolean {
  return isInline(src) || (session === undefined ? /^\d+\./.test(key) : invoked === 'place')
}

/**
 * Whether a child comes from an `invoke`. For a child of format 5, the evidence is inline logic,
 * or a key such as `0.order.paying` that names this machine or one of its states.
 */
function wasInvoked(machine: AnyStateMachine, key: string, child: StoredChild): boolean {
  if (child.session !== undefined) return child.invoked !== undefined
  const [, stateId = ''] = /^\d+\.(.*)/s.exec(key) ?? []
  return (
    isInline(child.src) ||
    stateId.startsWith(`${machine.id}.`) ||
    stateWithId(machine, stateId) !== undefined
  )
}
