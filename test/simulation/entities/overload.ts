/**
 * More work than the nodes can do: many callers, a backlog of mail, and timers, all with slow turns. First no node
 * fails, and then one is killed.
 */
import Type from 'typebox'
import { entity } from '../../../actors/entities/index.ts'
import { type Message, message } from '../../../protocol/schemas/message.ts'
import type { CallError } from '../../../src/runtime/index.ts'
import type { Finding } from './findings.ts'

const WINDOW_MS = 10_000
const LOOK_MS = 100
/** Of the time of all nodes, in a window without a fault: the turns whose results count. */
const USEFUL_SHARE_MIN = 0.6
/** Each node has this much mail to do, and as many timers. That outlasts the requests. */
const BACKLOG_MS = 25_000
const RECEIVERS = 100

const Work = message('WORK', 'Takes a slow turn.', Type.Object({}))
const Chore = message('CHORE', 'Takes a slow turn, as mail or as a reminder.', Type.Object({}))
const Count = Type.Object({ count: Type.Integer() })
const Spread = message('SPREAD', 'Sends chores to other workers.', Count)
const Plan = message('PLAN', 'Sets reminders with chores.', Count)

export type Kind = 'requests' | 'mail' | 'timers'

export interface Overload {
  readonly turnMs: number
  readonly callers: number
  readonly entities: number
  readonly timeoutMs: number
  readonly killed: string
}

/** @param work is called in each slow turn */
export function workerType(work: (kind: Kind) => void) {
  return entity({
    label: 'worker',
    messages: [Work, Chore, Spread, Plan],
    init: () => ({ turns: 0 }),
    handlers: {
      WORK(state) {
        work('requests')
        state.turns++
      },
      CHORE(state, _body, cx) {
        work(cx.from === undefined ? 'timers' : 'mail')
        state.turns++
      },
      SPREAD(_state, { count }, cx) {
        for (let index = 0; index < count; index++)
          cx.send({ entity: 'worker', id: `w${index}` }, Chore, {})
      },
      PLAN(_state, { count }, cx) {
        for (let index = 0; index < count; index++) cx.remind(`chore ${index}`, 2_000, Chore, {})
      },
    },
  })
}

/** What an overload needs of its world. */
export interface Overloaded {
  readonly nodes: number
  /** The slow turns so far, whether or not they are stored. */
  readonly turns: Readonly<Record<Kind, number>>
  ask(id: string, request: Message, body: object, timeoutMs: number): Promise<unknown>
  epoch(): Promise<number>
  setTurnMs(ms: number): void
  kill(node: string): void
  sleep(ms: number): Promise<void>
}

export async function overload(
  world: Overloaded,
  plan: Overload,
  findings: Finding[],
): Promise<void> {
  const each = Math.ceil((world.nodes * BACKLOG_MS) / plan.turnMs / RECEIVERS)
  const times = (count: number, run: (index: number) => Promise<unknown>) =>
    Promise.all(Array.from({ length: count }, (_, index) => run(index)))
  await world.ask('first', Work, {}, 30_000)
  await world.sleep(3_000)
  const epoch = await world.epoch()
  world.setTurnMs(plan.turnMs)
  let asked = 0
  let answered = 0
  let isOver = false
  const ask: Overloaded['ask'] = (...request) => world.ask(...request).then(() => answered++)
  const done = () => ({ ...world.turns, requests: answered })
  void findStandstills(world, done, () => isOver, findings)
  await Promise.all([
    times(RECEIVERS, (index) => ask(`t${index}`, Plan, { count: each }, 60_000)),
    times(each, (index) => ask(`s${index}`, Spread, { count: RECEIVERS }, 60_000)),
  ]).catch((error: Error) => findings.push(['progress', error.message]))

  // A run that ends early kills the callers' host. Each request then fails at once, and the loop would never yield.
  const noteEnd = ({ code }: CallError) => (isOver ||= code === 'CONNECTION_CLOSED')
  const callers = times(plan.callers, async () => {
    while (!isOver)
      await ask(`w${asked++ % plan.entities}`, Work, {}, plan.timeoutMs).catch(noteEnd)
  })
  for (const when of ['at first', 'later', 'in the end']) {
    const begun = world.turns.requests
    const before = done()
    await world.sleep(WINDOW_MS)
    const since = (kind: Kind) => done()[kind] - before[kind]
    const requests = since('requests')
    const mail = since('mail')
    const timers = since('timers')
    const share = ((requests + mail + timers) * plan.turnMs) / (world.nodes * WINDOW_MS)
    if (share < USEFUL_SHARE_MIN)
      findings.push([
        'progress',
        `${when}, only ${Math.round(100 * share)} % of the time was useful`,
      ])
    const taken = world.turns.requests - begun
    if (requests < USEFUL_SHARE_MIN * taken)
      findings.push(['progress', `${when}, ${taken} turns led to only ${requests} answers`])
  }
  if ((await world.epoch()) !== epoch) findings.push(['progress', 'a busy writer was replaced'])
  world.kill(plan.killed)
  await world.sleep(WINDOW_MS + LOOK_MS)
  isOver = true
  world.setTurnMs(0)
  await callers
}

/** Looks all the time, so that a run without progress ends as early as it can. */
async function findStandstills(
  world: Overloaded,
  done: () => Readonly<Record<Kind, number>>,
  isOver: () => boolean,
  findings: Finding[],
): Promise<void> {
  const stillMs = { requests: 0, mail: 0, timers: 0 }
  while (!isOver()) {
    const before = done()
    await world.sleep(LOOK_MS)
    for (const kind of Object.keys(stillMs) as Kind[]) {
      stillMs[kind] = done()[kind] > before[kind] ? 0 : stillMs[kind] + LOOK_MS
      if (stillMs[kind] === WINDOW_MS) findings.push(['progress', `${kind} stood still for 10 s`])
    }
  }
}
