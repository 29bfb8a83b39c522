/** The scheduler's one view of the cluster. */

import { survey as surveyAfterRestore } from '../../../actors/scheduler/adoption/survey.ts'
import { Books } from '../../../actors/scheduler/core/books.ts'
import { Surveyor } from '../../../actors/scheduler/core/survey.ts'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { err, ok } from '../../../protocol/result.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the view of the cluster')

const cpus = { name: 'cpus', type: 'SCALAR', scalar: { value: 4 } }

function agent(hostname: string, more = {}) {
  const agent_info = { id: { value: hostname }, hostname, port: 5051, resources: [cpus] }
  return { agent_info, active: true, version: '1', total_resources: [cpus], ...more }
}

/** A master with two agents on a page. It reads its agents when a question arrives, and answers when told. */
function cluster(...agents: object[]) {
  const answers = []
  const answerTo = ({ type, page_token = '0' }) => {
    const next = Number(page_token) + 2
    if (type === 'GET_WEIGHTS') return { get_weights: { weight_infos: [] } }
    if (type === 'GET_QUOTA') return { get_quota: { status: { configs: [] } } }
    if (type === 'GET_TASKS') return { get_tasks: { tasks: [], completed_tasks: [] } }
    if (page_token === '0') world.listings++
    const get_agents = { agents: agents.slice(next - 2, next) }
    return { get_agents, ...(next < agents.length && { next_page_token: String(next) }) }
  }
  const cx = {
    cluster: 'meseta',
    monotonic: () => world.nowMs,
    request(_subject, call, _options, then) {
      const answer = encode(answerTo(decode(call).value.value))
      answers.push((isLost) => then(isLost ? err({ code: 'TIMEOUT' }) : ok(answer)))
    },
  }
  const surveyor = new Surveyor(cx, new Books({ main: '*', storage: 'services' }), () => {})
  const world = {
    cx,
    surveyor,
    agents,
    nowMs: 1000,
    listings: 0,
    answer(count = Number.POSITIVE_INFINITY) {
      for (let left = count; left > 0 && answers.length > 0; left--) answers.shift()(false)
    },
    loseAnswer: () => answers.shift()(true),
    /** Gets the host names, or the code of the error, once the survey has ended. */
    read(notBeforeMs: number): string[] {
      const got = []
      surveyor.read({ notBeforeMs }, (survey) =>
        got.push(...(survey.ok ? hostsOf(survey.value.registered) : [survey.error.code])),
      )
      return got
    },
  }
  return world
}

function hostsOf(agents): string[] {
  return agents.map(({ agent_info }) => agent_info.hostname)
}

test('readers share the survey under way, and then the last one, if it is recent enough', () => {
  const world = cluster(agent('a'), agent('b'), agent('c'))
  const first = world.read(1000)
  world.nowMs = 1500
  const second = world.read(999)
  world.answer()
  assert.equal([first, second, world.read(999)], Array(3).fill(['a', 'b', 'c']))
  assert.is(world.listings, 1)
})

test('those for whom the survey under way is too old share the next, even in its millisecond', () => {
  const world = cluster(agent('a'))
  const early = world.read(1000)
  world.answer(2)
  world.agents.push(agent('b'))
  const late = [world.read(1000), world.read(1000)]
  world.answer()
  assert.equal(early, ['a'])
  assert.equal(late, Array(2).fill(['a', 'b']))
  assert.is(world.listings, 2)
})

test('a restore sees an agent that has returned while a survey was under way', () => {
  const world = cluster(agent('a'))
  const { cx, surveyor } = world
  surveyor.keepFresh()
  world.answer(2)
  world.agents.push(agent('b'))
  const seen = []
  surveyAfterRestore({ cx, surveyor, driver: { frameworkId: 'F' } }, ({ agents }) =>
    seen.push(...hostsOf(agents)),
  )
  world.answer()
  assert.equal(seen, ['a', 'b'])
})

test('a lost page fails its readers, and leaves the last survey whole', () => {
  const world = cluster(agent('a'), agent('b'), agent('c'))
  world.read(1000)
  world.answer()
  world.nowMs = 2000
  const failed = world.read(2000)
  const next = world.read(2000)
  world.answer(3)
  world.loseAnswer()
  assert.equal(failed, ['NO_LEADER'])
  assert.equal(hostsOf(world.surveyor.last.registered), ['a', 'b', 'c'])
  world.answer()
  assert.equal(next, ['a', 'b', 'c'])
})

test('an expired survey answers no reader', () => {
  const world = cluster(agent('a'))
  world.read(0)
  world.answer()
  world.surveyor.expire()
  world.agents.push(agent('b'))
  const hosts = world.read(0)
  world.answer()
  assert.equal(hosts, ['a', 'b'])
})

test('it keeps only the fields in use, and equal resources once', () => {
  const drained = { active: false, drain_info: { state: 'DRAINED' }, offered_resources: [cpus] }
  const world = cluster(agent('a'), agent('b', drained))
  world.read(0)
  world.answer()
  const { registered, agents, total } = world.surveyor.last
  assert.equal(registered[1], {
    agent_info: { id: { value: 'b' }, hostname: 'b' },
    active: false,
    deactivated: true,
    total_resources: [cpus],
    allocated_resources: [],
  })
  assert.is(registered[0].total_resources[0], registered[1].total_resources[0])
  assert.equal([hostsOf(agents), total.cpus], [['a'], 4])
})

test.run()
