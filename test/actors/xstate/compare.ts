/** Gives generated machines and events to `createActor` and to entities, and compares them after each step. */
import { inspect, isDeepStrictEqual } from 'node:util'
import Type from 'typebox'
import { entity } from '../../../actors/entities/index.ts'
import { message } from '../../../protocol/schemas/message.ts'
import { stream } from '../../../src/adapters/index.ts'
import { entityWorld } from '../../support/entity-world.ts'
import { generateMachine, MESSAGES, STEP_MS, withoutIds } from './machines.ts'
import { Outside } from './outside.ts'

export type Fault = 'nothing' | 'a crash' | 'an eviction' | 'a new version'

const STEPS = 8
const messages = ['LOOK', ...MESSAGES].map((name) => message(name, 'An event.', Type.Object({})))
const [Look, ...events] = messages

/** All machines share one world, which keeps a crash cheap. */
export async function compare(x, seeds: readonly number[], fault: Fault) {
  const pairs = seeds.map((seed) => new Pair(x, seed))
  const types = pairs.map(({ type }) => type)
  const e = await entityWorld(types, fault === 'an eviction' ? { idleMs: 1000 } : {})
  const { clock } = e.w
  const all = (run) => e.w.run(Promise.all(pairs.filter(({ isOver }) => !isOver).map(run)))
  await all((pair, index) => pair.start(clock, e.handles[index].get('x')))
  for (let step = 1, startMs = clock.now(); step <= STEPS; step++) {
    // A little later each time, so that no event coincides with a timer.
    await e.w.advance(startMs + step * (STEP_MS + 200) - clock.now())
    await all((pair) => pair.step())
    await e.w.advance(100)
    await all((pair) => pair.check(`step ${step}`))
    if (fault === 'nothing' || fault === 'an eviction') continue
    for (const pair of pairs) pair.expected.expectRepeats()
    await e.restart(
      'a',
      fault === 'a crash' ? types : types.map((type) => ({ ...type, version: step + 1 })),
    )
  }
  await e.w.crash(e.nodes.get('a'))
  return {
    differences: pairs.flatMap(({ difference }) => difference ?? []),
    checks: pairs.reduce((sum, { checks }) => sum + checks, 0),
  }
}

/** One machine, as an actor of XState and as an entity. */
class Pair {
  checks = 0

  constructor(x, seed: number) {
    Object.assign(this, { x, seed, random: stream(`events ${seed}`) })
    this.expected = new Outside(x)
    this.actual = new Outside(x)
    this.type = entity({
      label: `seed-${seed}`,
      messages,
      machine: generateMachine(x, seed, this.actual.logic),
      handlers: { LOOK: (context) => Object.assign(context, { exists: true }) },
      answer: (snapshot) => {
        this.snapshot = snapshot
      },
    })
  }

  /** An error ends an actor of XState, while an entity only refuses that turn. */
  get isOver(): boolean {
    return this.difference !== undefined || this.actor?.getSnapshot().status === 'error'
  }

  async start(clock, handle): Promise<void> {
    const machine = generateMachine(this.x, this.seed, this.expected.logic)
    this.handle = handle
    this.actor = this.x.createActor(machine, { id: 'entity', input: {}, clock, logger() {} })
    this.actor.subscribe({ error() {} })
    this.actor.start()
    await this.#ask(Look, true)
    if (!this.isOver) this.actor.getSnapshot().context.exists = true
  }

  async step(): Promise<void> {
    const choice = this.random.int(2 ** 30)
    if (this.expected.running.size > 0 && this.random.next() < 0.5) {
      this.#same('calls', ...[this.actual, this.expected].map(callsOf))
      if (this.isOver) return
      for (const outside of [this.expected, this.actual]) outside.act(choice)
      return
    }
    const declared = events[choice % events.length]
    const event = { type: declared.name, body: {} }
    const snapshot = this.actor.getSnapshot()
    const isAccepted = snapshot.status === 'active' && snapshot.can(event)
    if (isAccepted) this.actor.send(event)
    await this.#ask(declared, isAccepted)
  }

  async check(when: string): Promise<void> {
    await this.#ask(Look, true)
    this.#same(when, describe(this.snapshot), describe(this.actor.getSnapshot()))
    this.#same(`calls of ${when}`, callsOf(this.actual), callsOf(this.expected))
    this.checks++
  }

  async #ask(declared, isAccepted: boolean): Promise<void> {
    const expected = this.isOver ? 'ENTITY_FAILED' : isAccepted ? undefined : 'NOT_ACCEPTED'
    const refusal = await this.handle.ask(declared, {}).catch((error) => error)
    this.#same(`${declared.name} (${refusal?.message})`, refusal?.code, expected)
  }

  #same(what: string, actual: unknown, expected: unknown): void {
    if (isDeepStrictEqual(actual, expected)) return
    this.difference ??= `seed ${this.seed}, ${what}: ${differenceOf(actual, expected, '')}`
  }
}

function differenceOf(actual, expected, path: string): string {
  const areObjects = [actual, expected].every((each) => each && typeof each === 'object')
  const keys = areObjects ? Object.keys({ ...actual, ...expected }) : []
  const key = keys.find((each) => !isDeepStrictEqual(actual[each], expected[each]))
  if (key !== undefined) return differenceOf(actual[key], expected[key], `${path}/${key}`)
  return `${path} is ${inspect(actual)}, but in XState ${inspect(expected)}`
}

function callsOf({ calls, running }: Outside) {
  return { calls: Object.fromEntries(calls), running: [...running.keys()].sort() }
}

/** All actors that a snapshot leads to. A reference becomes the number of its actor in that list. */
function describe(root) {
  const actors = [{ id: 'entity', getSnapshot: () => root }]
  const numbered = (value) => {
    if (value?.getSnapshot) return `actor ${actors.indexOf(value) + 1 || actors.push(value)}`
    return value
  }
  const described = []
  for (const actor of actors) {
    const { status, value, context, output, error, tags, children = {} } = actor.getSnapshot()
    const { parent, peer, sender, refs = [], byName = new Map(), ...data } = Object(context)
    described.push({
      id: withoutIds(actor.id),
      status,
      value,
      output,
      error,
      tags,
      context: 'name' in data ? data : context,
      references: [parent, peer, sender, ...refs, ...byName.values()].map(numbered),
      children: Object.entries(children).map(([id, child]) => [withoutIds(id), numbered(child)]),
    })
  }
  return described
}
