/**
 * Generates a machine from a seed, with the features of XState's manual. Each machine notes in its context what it
 * does, so that any difference in the order of events shows there.
 */
import { crc32 } from 'node:zlib'
import { stream } from '../../../src/adapters/index.ts'
import { oddValues } from './values.ts'

/** All delays are multiples of this. */
export const STEP_MS = 12_000
export const MESSAGES = ['A', 'B', 'C']
export const SIGNALS = ['ping', 'pong', 'job.begun']
export const SYSTEM_IDS = ['hub', 'a/b']

const IDS = ['a', 'b', 'a/b', '001.jpg', '17.1', '0.(machine)', '7', 'ä 😀', '$meseta', 'entity']
const KEYS = ['idle', 'busy', '2', 'two words', 'x/y']
const OUTSIDE = ['promise', 'promise', 'callback', 'observable', 'events']
/** A machine takes this many steps of its own accord, by its depth, so that every loop ends. */
const FUEL = [40, 10, 5]

/** @param x a copy of XState. `outside` has the logic of promises, callbacks and observables */
export function generateMachine(x, seed: number, outside) {
  return new Generator(x, stream(seed), outside, 0).machine()
}

const hasFuel = ({ context }) => context.count < context.fuel
const isRunning = (actor) => actor?.getSnapshot().status === 'active'
/** XState and entities make up different ids. */
export const withoutIds = (text: string) => text.replace(/x:\d+|[0-9a-f-]{36}/g, 'ID')

class Generator {
  sites = 0

  constructor(x, random, outside, depth: number) {
    Object.assign(this, { x, random, outside, depth })
    this.sources = [...OUTSIDE, 'reducer', 'custom', ...Array([3, 1, 0][depth]).fill('machine')]
  }

  pick = (items) => items[this.random.int(items.length)]
  maybe = (chance: number, make) => (this.random.next() < chance ? make() : undefined)
  some = (most: number, make) => Array.from({ length: this.random.int(most + 1) }, make)

  machine() {
    const { x, random, outside, depth } = this
    this.actors = {
      ...outside,
      reducer: x.fromTransition(
        (state, { type, sender }) => ({ ...state, type, sender }),
        ({ input }) => input,
      ),
      custom: countdown,
      ...(depth < 2 && { machine: new Generator(x, random, outside, depth + 1).machine() }),
    }
    const first = this.maybe(0.2, () => this.pick(this.sources))
    const root = this.state(0, [])
    const noted = { guard: hasFuel, actions: this.note() }
    return x
      .setup({
        actors: this.actors,
        guards: { divides: ({ context }, by) => context.count % by === 0 },
        actions: { keep: x.assign((_, index) => ({ value: oddValues[index]() })) },
        delays: {
          fixed: STEP_MS,
          optional: ({ context }) => (context.count % 3 ? STEP_MS : undefined),
        },
      })
      .createMachine({
        ...root,
        id: this.pick([undefined, 'order']),
        context: ({ input: { name = '', parent, peer }, self, spawn }) => ({
          name,
          parent,
          peer,
          count: 0,
          fuel: FUEL[depth],
          notes: [],
          byName: new Map(),
          refs: first ? [spawn(first, { input: { name: `${name}/first`, parent: self } })] : [],
        }),
        output: ({ context, event }) => [context.count, context.value, event.output],
        on: {
          ...root.on,
          'xstate.done.actor.*': noted,
          'xstate.snapshot.*': noted,
          ...this.maybe(depth ? 0.5 : 0.95, () => ({ 'xstate.error.*': { actions: this.note() } })),
        },
      })
  }

  state(level: number, targets: string[]) {
    const { pick, maybe, some } = this
    const inner = maybe([1, this.depth ? 0.1 : 0.5, 0][level], () => this.substates(level))
    const all = [...targets, ...Object.keys(inner?.states ?? {}).map((key) => `.${key}`)]
    const transition = () => this.transition(all)
    const types = [...MESSAGES, ...MESSAGES, ...SIGNALS, 'job.*']
    const delays = [STEP_MS, 2 * STEP_MS, 'fixed', 'optional']
    return {
      ...inner,
      tags: maybe(0.2, () => pick(KEYS)),
      entry: [this.note(), ...this.actions(1)],
      exit: maybe(0.3, () => this.actions(1)),
      on: Object.fromEntries(some(5, () => [pick(types), [transition(), ...some(1, transition)]])),
      after: maybe(0.3, () => Object.fromEntries(some(2, () => [pick(delays), transition()]))),
      always: maybe(0.2, () => ({
        ...transition(),
        guard: this.x.and([hasFuel, { type: 'divides', params: 5 }]),
      })),
      onDone: inner && level > 0 ? transition() : undefined,
      invoke: maybe(0.3, () => [
        this.invoke(transition, pick([undefined, pick(IDS)])),
        ...some(1, () => this.invoke(transition, `invoke ${this.sites++}`)),
      ]),
    }
  }

  substates(level: number) {
    const keys = KEYS.slice(this.random.int(3)).slice(0, 2 + this.random.int(2))
    const states = (targets) =>
      Object.fromEntries(keys.map((key) => [key, this.state(level + 1, targets)]))
    if (this.random.next() < 0.3) return { type: 'parallel', states: states([]) }
    const more = {
      ...this.maybe(level + this.depth ? 0.6 : 0.1, () => ({
        end: { type: 'final', output: ({ context }) => context.count },
      })),
      ...this.maybe(0.4, () => ({
        last: { type: 'history', history: this.pick(['deep', 'shallow']) },
      })),
    }
    return { initial: keys[0], states: { ...states([...keys, ...Object.keys(more)]), ...more } }
  }

  transition(targets: string[]) {
    const { x, pick, maybe } = this
    const even = { type: 'divides', params: 2 }
    const readsChild = ({ context }) => isRunning(context.refs[0])
    const guard = maybe(0.3, () => pick([even, x.not(even), x.or([x.stateIn('busy'), readsChild])]))
    return {
      target: maybe(targets.length && 0.6, () => pick(targets)),
      reenter: maybe(0.15, () => true),
      guard: guard ? x.and([hasFuel, guard]) : hasFuel,
      actions: [this.note(), ...this.actions(2)],
    }
  }

  invoke(transition, id?: string) {
    const name = this.pick(this.sources)
    return {
      id,
      src: this.pick([name, this.actors[name]]),
      input: this.input(),
      onDone: this.maybe(0.7, transition),
      onError: this.maybe(0.7, transition),
      onSnapshot: this.maybe(0.2, () => ({ guard: hasFuel, actions: this.note() })),
    }
  }

  /** The name is the same in XState and in an entity, and no other actor has it. */
  input() {
    const site = this.sites++
    return ({ context: { name, count, refs, value }, self }) => ({
      name: `${name}/${site}.${count}`,
      parent: self,
      peer: refs.at(-1),
      value,
    })
  }

  note() {
    const site = this.sites++
    return this.x.assign(({ context, event, self }) => ({
      count: context.count + 1,
      notes: [...context.notes.slice(-5), `${site} ${withoutIds(event.type)}`],
      digest: crc32(`${site} ${withoutIds(event.type)}`, context.digest),
      heard: event.output ?? event.error ?? event.value ?? event.snapshot?.status,
      sender: event.sender ?? context.sender,
      senderIndex: [self, context.parent, ...context.refs].indexOf(event.sender),
    }))
  }

  /** Finds an actor in one of the ways that XState has. */
  receiver() {
    const id = this.pick(IDS)
    const systemId = this.pick(SYSTEM_IDS)
    return this.pick([
      ({ context }) => context.parent,
      ({ context }) => context.peer,
      ({ context }) => context.sender,
      ({ context }) => context.refs[0],
      ({ context }) => context.refs.at(-1),
      ({ context }) => context.byName.get(id),
      ({ system }) => system.get(systemId),
      lastChild,
    ])
  }

  actions(most: number) {
    return this.some(most, () => this.action()).flat()
  }

  action() {
    const { x, pick, maybe } = this
    const type = pick([...SIGNALS, ...MESSAGES])
    const src = pick(this.sources)
    const to = this.receiver()
    const event = ({ self, context }) => ({ type, sender: self, value: context.value })
    const delay = pick([STEP_MS, 2 * STEP_MS, 'optional'])
    const id = maybe(0.6, () => pick(IDS))
    const systemId = maybe(0.3, () => pick(SYSTEM_IDS))
    const input = this.input()
    const syncSnapshot = maybe(0.15, () => true)
    const options = ({ system }) => ({
      id,
      input,
      syncSnapshot,
      systemId: system.get(systemId) || src === 'machine' ? undefined : systemId,
    })
    const spawnChild = () => x.enqueueActions((args) => args.enqueue.spawnChild(src, options(args)))
    const spawn = () =>
      x.assign((args) => {
        const { refs, byName } = args.context
        const child = args.spawn(src, options(args))
        return { refs: [...refs.slice(-2), child], byName: new Map([...byName, [id, child]]) }
      })
    return pick([
      () => [this.note(), spawnChild()],
      () => [this.note(), spawn()],
      () => [this.note(), spawn()],
      () => x.stopChild(pick([pick(IDS), ({ context }) => context.refs[0]])),
      () => x.sendTo(to, event),
      () => x.sendTo(to, event),
      () => x.sendTo(to, event, { delay }),
      () => (args) => to(args)?.send(event(args)),
      () => async (args) => to(args)?.send(event(args)),
      () =>
        x.enqueueActions((args) => {
          if (to(args) && MESSAGES.includes(args.event.type)) args.enqueue(x.forwardTo(to))
        }),
      () => (this.depth ? x.sendParent(event) : x.log('a line')),
      () => x.raise(event),
      () => x.raise(event, { delay, id: pick([undefined, 'bell', 'bell']) }),
      () => x.cancel('bell'),
      () => ({ type: 'keep', params: this.random.int(oddValues.length) }),
      () => maybe(this.depth ? 0.5 : 0.05, () => fail) ?? x.emit({ type }),
    ])()
  }
}

function lastChild({ self }) {
  try {
    return Object.values(self.getSnapshot().children).at(-1)
  } catch {
    // An actor has no snapshot until it has entered its initial state.
    return undefined
  }
}

function fail(): never {
  throw Object.assign(new RangeError('on purpose'), { status: 503 })
}

/** Hand-written logic with a stored form of its own. Its second event ends it. */
const countdown = {
  getInitialSnapshot: () => ({ status: 'active', context: 2 }),
  transition({ context }, { type }) {
    if (type === 'xstate.stop') return { status: 'stopped', context }
    if (type === 'pong') fail()
    return context > 1 ? { status: 'active', context: 1 } : { status: 'done', output: type }
  },
  getPersistedSnapshot: ({ context, ...rest }) => ({ ...rest, left: context }),
  restoreSnapshot: ({ left, ...rest }) => ({ ...rest, context: left }),
}
