/** What a stored snapshot relies on in the definition of its machine. */
import { crc32 } from 'node:zlib'
import type { AnyActorLogic, AnyStateMachine } from 'xstate'
import { activeStates, emittedBy, type Snapshot, type State } from './internals.ts'

interface Outline {
  /** By id. */
  readonly states: ReadonlyMap<string, State>
  /** By `src`: those of `setup`, and those that an `invoke` has inline. */
  readonly actors: ReadonlyMap<string, AnyActorLogic>
  /** Whether the order in which its states were entered can matter. */
  readonly isOrdered: boolean
  readonly hasNamedDelays: boolean
  readonly hasInvokes: boolean
  /** See `blankSnapshot`. */
  readonly blanks: Map<string, Snapshot>
}

const BLANKS_MAX = 1_000
const outlines = new WeakMap<AnyStateMachine, Outline>()

export function outlineOf(machine: AnyStateMachine): Outline {
  const known = outlines.get(machine)
  if (known !== undefined) return known
  const states = withDescendants(machine.root)
  const actors = new Map(Object.entries(machine.implementations.actors))
  for (const { config, invoke } of states)
    for (const [index, { src }] of [config.invoke ?? []].flat().entries())
      if (typeof src !== 'string') actors.set(invoke[index]!.src as string, src)
  const outline = {
    states: new Map(states.map((state) => [state.id, state])),
    actors: actors as Outline['actors'],
    isOrdered:
      states.some(({ type }) => type === 'parallel') && states.some(({ always }) => always),
    blanks: new Map(),
    hasInvokes: states.some(({ invoke }) => invoke.length > 0),
    hasNamedDelays: states.some(({ after }) =>
      after.some(({ delay }) => typeof delay === 'string'),
    ),
  }
  outlines.set(machine, outline)
  return outline
}

export function withDescendants(state: State): State[] {
  return [state, ...Object.values(state.states).flatMap(withDescendants)]
}

/** A snapshot without data, to be copied. Resolving a state takes as long as a transition, so these are kept. */
export function blankSnapshot(
  machine: AnyStateMachine,
  value: unknown,
  order?: number[],
): Snapshot {
  const { blanks } = outlineOf(machine)
  const key = JSON.stringify(value) + (order ?? '')
  const known = blanks.get(key)
  if (known !== undefined) return known
  const blank = machine.resolveState({ value } as never)
  if (order) activeStates(blank).sort((a, b) => order.indexOf(a.order) - order.indexOf(b.order))
  if (blanks.size >= BLANKS_MAX) blanks.clear()
  blanks.set(key, blank)
  return blank
}

/** Also finds the machine in logic that wraps one, as in `{ ...machine, transition }`. */
export function machineOf(logic: unknown): AnyStateMachine | undefined {
  return (logic as Partial<AnyStateMachine> | undefined)?.root?.machine
}

/** With all that it can invoke or spawn, at any depth. */
export function machinesIn(machine: AnyStateMachine): AnyStateMachine[] {
  const found = new Set([machine])
  for (const each of found)
    for (const logic of outlineOf(each).actors.values()) found.add(machineOf(logic) ?? machine)
  return [...found]
}

/** Changes with states, invokes, delays and the names of actors, but not with transitions, guards or actions. */
export function checksumOfDefinition(root: AnyStateMachine): number {
  const machines = machinesIn(root)
  const described = machines.map((machine) => {
    const { states, actors } = outlineOf(machine)
    const { delays } = machine.implementations
    return [
      [...actors].map(([src, logic]) => [src, machines.indexOf(machineOf(logic)!)]),
      [...states.values()].map(({ id, path, type, invoke, after }) => [
        [id, path, type],
        invoke.map((each) => [each.id, each.src]),
        after.map(({ delay }) => [delay, delays[delay as string]]),
      ]),
    ]
  })
  return crc32(JSON.stringify(described))
}

export function stateAt({ root }: AnyStateMachine, path: readonly string[]): State | undefined {
  return path.reduce<State | undefined>((state, key) => state?.states[key], root)
}

/** A state without an `id` of its own is named by its path and by its machine's id, which may have changed. */
export function stateWithId(machine: AnyStateMachine, id: string): State | undefined {
  const known = outlineOf(machine).states.get(id)
  return known ?? (id.includes('.') ? stateAt(machine, id.split('.').slice(1)) : undefined)
}

/** What names an invoked child: an `id` that its author chose, or its place in its state. */
export type Naming = 'id' | 'place'

export function namingOf(state: State, index: number): Naming {
  return state.invoke[index]!.id === `${index}.${state.id}` ? 'place' : 'id'
}

/** The paths of the states that can be active, such as `open.unpaid`, in the order of the definition. */
export function statePaths(machine: AnyStateMachine): string[] {
  return [...outlineOf(machine).states.values()]
    .filter(({ parent, type }) => parent !== undefined && type !== 'history')
    .map(({ path }) => path.join('.'))
}

/** Why this is not the path of a state, if it is not. */
export function pathProblem(machine: AnyStateMachine, path: string): string | undefined {
  const paths = statePaths(machine)
  return paths.includes(path) ? undefined : `there is no state ${path}, only: ${paths.join(', ')}`
}

/** The types of the events that a machine emits. Undefined if a function chooses some of them. */
export function emittedTypes(machine: AnyStateMachine): string[] | undefined {
  const inline = [...outlineOf(machine).states.values()].flatMap((state) => {
    const transitions = [state.initial, state.always ?? [], ...state.transitions.values()].flat()
    return [...state.entry, ...state.exit, ...transitions.flatMap(({ actions }) => actions)]
  })
  const types = [...inline, ...Object.values(machine.implementations.actions)].flatMap(emittedBy)
  return types.every((type) => type !== undefined) ? [...new Set(types)] : undefined
}
