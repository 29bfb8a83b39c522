import Type from 'typebox'
import { entity, entityMetrics } from '../../actors/entities/index.ts'
import { message } from '../../protocol/schemas/message.ts'
import { CommitVariables } from '../../protocol/state/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { entityWorld } from '../support/entity-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('metrics of entities')

const Do = message('DO', 'Runs a step.', Type.Object({ step: Type.String() }))

async function wallet(names: string[]) {
  const bug = { isFixed: false }
  const steps = {
    nothing() {},
    refuse: (cx) => cx.refuse({ code: 'NO_FUNDS', message: 'no funds' }),
    credit() {
      if (!bug.isFixed) throw new Error('a bug')
    },
    transfer: (cx) => cx.send({ entity: 'account', id: cx.id }, Do, { step: 'credit' }),
  }
  const handlers = { DO: (_state, { step }, cx) => void steps[step](cx) }
  const types = ['transfer', 'account'].map((label) =>
    entity({ label, messages: [Do], init: () => ({}), handlers }),
  )
  const all = await entityWorld(types, { names })
  const { w, nodes } = all
  let probes = 0
  /** The series of all running nodes: the highest age, and otherwise the sum. */
  const series = async (among = names) => {
    const totals: Record<string, number> = {}
    for (const name of among) {
      const probe = await w.probe(nodes.get(name), `reader-${++probes}`)
      const text = await w.run((await probe.turn(entityMetrics))())
      for (const [, key, value] of text.matchAll(/^meseta_(\S+) (\S+)$/gm)) {
        const known = totals[key] ?? 0
        const own = Number(value)
        totals[key] = key.includes('_age_') ? Math.max(known, own) : known + own
      }
    }
    return totals
  }
  return { ...all, bug, series }
}

test('it counts the turns of each type, and those that refuse or fail', async () => {
  const { w, ask, series } = await wallet(['a'])
  for (const step of ['nothing', 'nothing', 'refuse', 'credit']) await ask('t', Do, { step })
  // The second is answered from its key, without a turn.
  for (const _ of [1, 2]) await ask('t', Do, { step: 'nothing' }, { key: 'k' })
  const found = await series()
  const of = (name: string, more = '') => found[`entity_${name}{type="transfer"${more}}`]
  assert.equal([of('turns_total'), of('refusals_total'), of('failures_total')], [5, 1, 1])
  assert.equal([of('turn_seconds_count'), of('turn_seconds_bucket', ',le="+Inf"')], [5, 5])
  assert.is(found['entity_turns_total{type="account"}'], 0)
  await w.stop()
})

test('messages that keep failing count as waiting, with their age, also after a restart', async () => {
  const { w, ask, series, restart, bug } = await wallet(['a', 'b', 'c'])
  const waiting = async () => {
    const found = await series()
    const age = found['entity_waiting_message_age_seconds{type="account"}']
    return [found['entity_waiting_messages{type="account"}'], Math.floor(age / 60)]
  }
  for (let id = 0; id < 9; id++) await ask(`t${id}`, Do, { step: 'transfer' })
  await w.advance(125_000)
  assert.equal(await waiting(), [9, 2])
  await restart('b')
  await w.advance(60_000)
  assert.equal(await waiting(), [9, 3])
  bug.isFixed = true
  await w.advance(400_000)
  assert.equal(await waiting(), [0, 0])
  await w.stop()
})

test('mail that its receiver cannot read counts once, whichever node has it', async () => {
  const { w, ask, series, askActor } = await wallet(['a', 'b', 'c'])
  await ask('t', Do, { step: 'nothing' })
  const stamp = String(w.clock.now() * 1000).padStart(16, '0')
  const store = [1, 2, 3].map((id) => ({
    name: `@mail/account/1:${id}/${stamp}-x`,
    value: Uint8Array.of(0xc1),
  }))
  await w.run(askActor(pid('state', 'a'), CommitVariables, { expect: [], store, expunge: [] }))
  await w.advance(30_000)
  const found = await series()
  assert.is(found['entity_waiting_messages{type="account"}'], 3)
  assert.is(Math.round(found['entity_waiting_message_age_seconds{type="account"}']), 30)
  await w.stop()
})

test('it counts the elections of the state', async () => {
  const { w, ask, series, nodes } = await wallet(['a', 'b', 'c'])
  await ask('t', Do, { step: 'nothing' })
  await w.advance(2000)
  const others = ['b', 'c']
  assert.equal(
    [(await series(['a'])).state_elections_total, (await series(others)).state_elections_total],
    [1, 0],
  )
  await w.crash(nodes.get('a'))
  await w.advance(20_000)
  assert.is((await series(others)).state_elections_total, 1)
  await w.stop()
})

test.run()
