/** Operators read long lists page by page. Rules: protocol/schemas/paging.ts. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { isList, masterCalls } from '../../protocol/operator/index.ts'
import { joinPages } from '../../protocol/schemas/paging.ts'
import type { Task } from '../../protocol/v1/index.ts'
import { CommandError } from '../../src/base/command-error.ts'
import { defined } from '../../src/base/defined.ts'
import { readSummary } from '../../src/cluster/summary.ts'
import {
  type Document,
  launch,
  type MasterWorld,
  masterWorld,
  scalar,
  type TestAgent,
  type TestFramework,
  task,
} from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: lists')

/** A master with an agent that runs `count` tasks of a framework. */
async function busy(count: number, noteBytes = 0) {
  const m = await masterWorld()
  const framework = await m.framework({ checkpoint: true })
  const agent = await m.agent('a')
  await m.failOver()
  const ids = Array.from({ length: count }, (_, index) => `t${index}`)
  await agent.start()
  await agent.reregister(
    ids.map((id) => running(framework, agent, id, noteBytes)),
    [framework.info],
  )
  await framework.subscribe()
  return { m, framework, agent, ids }
}

function running({ id }: TestFramework, agent: TestAgent, name: string, noteBytes: number): Task {
  return {
    name,
    task_id: { value: name },
    framework_id: { value: id },
    agent_id: { value: agent.id },
    state: 'TASK_RUNNING',
    labels: { labels: [{ key: 'note', value: 'x'.repeat(noteBytes) }] },
  }
}

/** All pages of a call; `between` runs after each. */
async function pages(
  m: MasterWorld,
  call: object,
  page_size: number,
  between: (page: Document) => Promise<unknown> = async () => undefined,
): Promise<Document[]> {
  const all: Document[] = []
  let page_token: string | undefined
  do {
    const page = await m.operate({ ...call, page_size, ...(page_token && { page_token }) })
    assert.is(page.error, undefined)
    all.push(page)
    page_token = page.next_page_token
    await between(page)
  } while (page_token !== undefined)
  return all
}

const idsOf = (tasks: Task[]): string[] => tasks.map(({ task_id }) => task_id.value)

test('tasks are selected by the beginning of their ids, and by their agent', async () => {
  const { m, agent } = await busy(12)
  const listed = async (fields: object) =>
    idsOf(joinPages(await pages(m, { type: 'GET_TASKS', ...fields }, 2)).get_tasks.tasks)
  assert.equal(await listed({ id_prefix: 't1' }), ['t1', 't10', 't11'])
  assert.equal(await listed({ id_prefix: 't2', on_agent: agent.id }), ['t2'])
  assert.equal(await listed({ on_agent: (await m.agent('b')).id }), [])
})

test('a brief task has what a table of tasks shows', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  const agent = await m.agent('a')
  const offer = await framework.offer()
  await framework.accept(offer, [launch(task('t', offer))])
  await agent.update(framework, 't', 'TASK_RUNNING')
  const listed = async (brief: boolean) =>
    (await m.operate({ type: 'GET_TASKS', brief })).get_tasks.tasks[0]
  const { name, task_id, framework_id, agent_id, state, statuses } = await listed(false)
  const status = {
    task_id,
    state: 'TASK_RUNNING',
    ...defined({ timestamp: statuses[0].timestamp }),
  }
  const expected = { name, task_id, framework_id, agent_id, state, statuses: [status] }
  assert.equal(await listed(true), expected)
})

test('agents are selected by host name, or by the beginning of their ids', async () => {
  const m = await masterWorld()
  const a = await m.agent('a')
  const b = await m.agent('b')
  const listed = async (named: string) => {
    const { agents, recovered_agents } = (await m.operate({ type: 'GET_AGENTS', named })).get_agents
    const infos = [...agents.map(({ agent_info }) => agent_info), ...recovered_agents]
    return infos.map(({ id }) => id.value)
  }
  const { hostname } = (await m.operate({ type: 'GET_AGENTS' })).get_agents.agents[1].agent_info
  assert.equal(await listed(hostname), [b.id])
  assert.equal(await listed(a.id.slice(0, -1)), [a.id, b.id])
  await m.failOver()
  assert.equal(await listed(a.id), [a.id])
})

test('agents are listed without their resources, or only if they have reservations', async () => {
  const m = await masterWorld()
  const reservations = [{ type: 'STATIC' as const, role: 'eng' }]
  await m.agent('a')
  const { id } = await m.agent('b', [{ ...scalar('cpus', 1), reservations }])
  const listed = async (fields: object) =>
    (await m.operate({ type: 'GET_AGENTS', ...fields })).get_agents.agents
  const [, whole] = await listed({})
  assert.equal(await listed({ reserved: true }), [whole])
  const agent_info = { id: { value: id }, hostname: whole.agent_info.hostname }
  const [, brief] = await listed({ brief: true })
  assert.equal(brief, { agent_info, active: true, version: whole.version })
})

test('the summary has the totals of the state, also from a master that lacks the call', async () => {
  const m = await masterWorld()
  const framework = await m.framework()
  await m.agent('a')
  const offer = await framework.offer()
  await framework.accept(offer, [launch(task('t', offer))], 600)
  const { id } = await m.agent('b')
  await m.operate({ type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id: { value: id } } })
  const expected = {
    agents: { active: 1, inactive: 1, recovered: 0 },
    tasks: { TASK_STAGING: 1, completed: 0 },
    resources: [
      { name: 'cpus', total: 8, used: 1, offered: 0 },
      { name: 'mem', total: 2048, used: 0, offered: 0 },
    ],
  }
  for (const unknown of ['GET_STATE', 'GET_SUMMARY']) {
    const master = async ({ name }) => {
      const answer = await m.operate({ type: name === unknown ? 'GET_NOTHING' : name })
      if (answer.error) throw new CommandError(answer.error.code, answer.error.message)
      return answer
    }
    assert.equal(await readSummary({ master }), expected)
  }
})

test('the pages of every list together are the whole list', async () => {
  const { m, framework } = await busy(3)
  await m.agent('b')
  await framework.offer()
  const weight_infos = ['x', 'y'].map((role) => ({ role, weight: 2 }))
  await m.operate({ type: 'UPDATE_WEIGHTS', update_weights: { weight_infos } })
  const quota_configs = ['x', 'y'].map((role) => ({ role, limits: { cpus: { value: 1 } } }))
  await m.operate({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  const explain_offers = { framework_id: { value: framework.id } }
  const calls = masterCalls.filter(isList).map(({ name }) => name)
  assert.ok(calls.length >= 13, calls.join())
  // Counting the questions changes the answer; frameworks differ by their offers.
  for (const type of calls.filter((name) => name !== 'GET_METRICS')) {
    const call = { type, ...(type === 'EXPLAIN_OFFERS' && { explain_offers }) }
    const whole = await m.operate(call)
    assert.is(whole.error, undefined)
    const frameworks = (whole.get_frameworks ?? whole.get_state?.get_frameworks)?.frameworks ?? []
    for (const each of frameworks) {
      delete each.offers
      delete each.inverse_offers
    }
    for (const size of [1, 2, 1000]) {
      assert.equal(joinPages(await pages(m, call, size)), whole, `${type} by ${size}`)
    }
  }
  await m.stop()
})

test('a page never has more entries than requested, over all lists of the answer', async () => {
  const { m, ids } = await busy(5)
  const all = await pages(m, { type: 'GET_TASKS' }, 2)
  assert.equal(
    all.map(({ get_tasks }) => idsOf(get_tasks.tasks)),
    [ids.slice(0, 2), ids.slice(2, 4), ids.slice(4)],
  )
  assert.is(all.at(-1).next_page_token, undefined)
  await m.stop()
})

test('an answer too large for one message is refused, and is available in pages', async () => {
  const { m, ids } = await busy(400, 4000)
  const { error } = await m.operate({ type: 'GET_TASKS' })
  assert.is(error.code, 'TOO_LARGE')
  assert.match(error.message, 'page_size')
  const all = await pages(m, { type: 'GET_TASKS' }, 10_000)
  assert.ok(all.length > 4, `${all.length} pages`)
  assert.ok(all.every((page) => encode(page, 'json').length < 300_000))
  assert.equal(idsOf(joinPages<Document>(all).get_tasks.tasks), ids)
  await m.stop()
})

test('entries that end or appear while a list is read neither hide nor repeat others', async () => {
  const { m, framework, agent, ids } = await busy(6)
  const ended: string[] = []
  const all = await pages(m, { type: 'GET_TASKS' }, 1, async ({ get_tasks }) => {
    // Each task leaves the books as soon as it was told.
    for (const id of idsOf(get_tasks.tasks)) {
      await agent.update(framework, id, 'TASK_FINISHED')
      const [{ uuid }] = framework.updates.slice(-1)
      const acknowledge = { agent_id: { value: agent.id }, task_id: { value: id }, uuid }
      await framework.call('ACKNOWLEDGE', { acknowledge })
      ended.push(id)
    }
    if (ended.length === 1) {
      const offer = await framework.offer()
      await framework.accept(offer, [launch(task('late', offer))])
    }
  })
  assert.equal(idsOf(joinPages<Document>(all).get_tasks.tasks), ids)
  const now = (await m.operate({ type: 'GET_TASKS' })).get_tasks
  assert.equal([idsOf(now.tasks), idsOf(now.completed_tasks)], [['late'], ids])
  await m.stop()
})

test('a list expires if no further page is requested', async () => {
  const { m } = await busy(3)
  const call = { type: 'GET_TASKS', page_size: 1 }
  const { next_page_token: page_token } = await m.operate(call)
  await m.world.advance(29_000)
  const second = await m.operate({ ...call, page_token })
  await m.world.advance(29_000)
  const third = await m.operate({ ...call, page_token: second.next_page_token })
  assert.equal(idsOf(third.get_tasks.tasks), ['t2'], 'each page counts anew')
  const again = await m.operate(call)
  await m.world.advance(31_000)
  const late = await m.operate({ ...call, page_token: again.next_page_token })
  assert.is(late.error.code, 'PAGE_EXPIRED')
  await m.stop()
})

test('invalid tokens and page sizes are refused with their place', async () => {
  const { m } = await busy(3)
  const call = { type: 'GET_TASKS', page_size: 1 }
  const { next_page_token: page_token } = await m.operate(call)
  const refusals: Array<[object, RegExp]> = [
    [{ type: 'GET_AGENTS', page_token }, /^GET_AGENTS.page_token: belongs to GET_TASKS$/],
    [{ ...call, page_token: 'x' }, /^GET_TASKS.page_token: is not a valid page token/],
    [{ ...call, page_token: '' }, /^GET_TASKS.page_token: is not a valid page token/],
    [{ ...call, page_token: 7 }, /^GET_TASKS.page_token: must be string/],
    [{ ...call, page_size: 0 }, /^GET_TASKS.page_size: must be >= 1/],
    [{ ...call, page_size: 1.5 }, /^GET_TASKS.page_size: must be integer/],
  ]
  for (const [wrong, sentence] of refusals) {
    const { error } = await m.operate(wrong)
    assert.is(error.code, 'INVALID_MESSAGE')
    assert.match(error.message, sentence)
  }
  assert.is((await m.operate({ ...call, page_token })).error, undefined, 'the list is still there')
  await m.stop()
})

test('events are numbered, and the state names the last one that it includes', async () => {
  const m = await masterWorld()
  const operator = await m.world.run(m.world.broker.transport('watcher').connect({ name: 'w' }))
  const numbers: unknown[] = []
  operator.subscribe('meseta.events.>', ({ data }) => {
    const event = decode(data)
    assert.ok(event.ok)
    const { epoch, sequence } = event.value.value as Document
    numbers.push({ epoch, sequence })
  })
  await m.world.settle()
  const before = await m.operate({ type: 'GET_STATE' })
  await m.agent('a')
  await m.framework()
  const after = await m.operate({ type: 'GET_STATE', page_size: 1 })
  assert.ok(numbers.length >= 2)
  const { epoch, sequence } = before.last_event
  const expected = numbers.map((_, index) => ({ epoch, sequence: sequence + 1 + index }))
  assert.equal(numbers, expected)
  assert.equal(after.last_event, numbers.at(-1))
  await m.world.run(operator.close())
  await m.stop()
})

test.run()
