import { CommandError, exitCodeFor } from '../../../src/base/command-error.ts'
import { nearest } from '../../../src/base/input/suggestions.ts'
import { agentNamed } from '../../../src/cluster/agents.ts'
import type { ClusterClient } from '../../../src/cluster/connection.ts'
import { runningFrameworks } from '../../../src/cluster/frameworks.ts'
import {
  type Candidate,
  idFilter,
  idsIn,
  namesIn,
  resolveId,
  resolveToEnd,
} from '../../../src/cluster/ids.ts'
import { findRunningTask, findTasks, resolveTask } from '../../../src/cluster/tasks.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('ids')

const agents: readonly Candidate[] = [
  { id: '3fa-S0', names: ['host-a'] },
  { id: '3fb-S1', names: ['host-b'] },
  { id: '3fb-S10', names: ['host-b'] },
]

function refusal(given: string, candidates = agents): CommandError {
  try {
    resolveId('agent', given, candidates)
  } catch (error) {
    if (error instanceof CommandError) return error
    throw error
  }
  throw new Error(`${given} was resolved`)
}

test('a unique prefix is enough', () => {
  assert.is(resolveId('agent', '3fa', agents).id, '3fa-S0')
})

test('an exact id wins over longer ids that start with it', () => {
  assert.is(resolveId('agent', '3fb-S1', agents).id, '3fb-S1')
})

test('a full name stands for its id', () => {
  assert.is(resolveId('agent', 'host-a', agents).id, '3fa-S0')
})

test('an ambiguous prefix is refused with all candidates', () => {
  const error = refusal('3fb')
  assert.is(error.code, 'AMBIGUOUS_ID')
  assert.match(error.message, /3fb-S1, 3fb-S10/)
  assert.is(exitCodeFor(error.code), 2)
  assert.is(refusal('host-b').code, 'AMBIGUOUS_ID')
})

test('an exact id shared by several is ambiguous too, with labels that distinguish them', () => {
  const twins = [
    { id: 'web', label: 'F1/web', names: ['F1/web'] },
    { id: 'web', label: 'F2/web', names: ['F2/web'] },
  ]
  assert.match(refusal('web', twins).message, /F1\/web, F2\/web/)
  assert.is(resolveId('task', 'F2/web', twins).label, 'F2/web')
})

test('a long list of candidates is cut short and says so', () => {
  const many = Array.from({ length: 25 }, (_, index) => ({ id: `task-${index}` }))
  assert.match(refusal('task', many).message, /and|15 more/)
  assert.not.match(refusal('task', many).message, /task-20/)
})

test('a wrong or empty prefix finds nothing', () => {
  assert.is(refusal('9').code, 'NOT_FOUND')
  assert.is(refusal('').code, 'NOT_FOUND')
  assert.is(exitCodeFor('NOT_FOUND'), 3)
})

/** The id that would end, or the error; and the questions that a user with this answer saw. */
async function ending(given: string, { answer = '', yes = false, strict = false } = {}) {
  const asked: string[] = []
  const ask = async (question: string) => {
    asked.push(question)
    return answer
  }
  const terminal = answer === '' ? {} : { ask }
  const describe = () => 'its tasks would be killed'
  const ended = await resolveToEnd('agent', given, agents, {
    yes,
    strict,
    terminal,
    describe,
  }).then(
    ({ id }) => id,
    (error: Error) => error.message,
  )
  return [ended, ...asked]
}

test('in a script, an irreversible command acts on a unique prefix at once', async () => {
  assert.equal(await ending('3fa'), ['3fa-S0'])
  assert.equal(await ending('3fa', { yes: true }), ['3fa-S0'])
  assert.equal(await ending('9'), ['There is no agent 9.'])
})

test('on a terminal, it asks about a prefix, unless --yes is given', async () => {
  const question = '3fa matches the agent 3fa-S0, its tasks would be killed. Continue? [y/N] '
  for (const answer of ['y', 'Yes '])
    assert.equal(await ending('3fa', { answer }), ['3fa-S0', question])
  for (const answer of ['n', ' ', 'yesterday'])
    assert.equal(await ending('3fa', { answer }), ['not confirmed', question])
  assert.equal(await ending('3fa', { answer: 'n', yes: true }), ['3fa-S0'])
  for (const whole of ['3fa-S0', 'host-a'])
    assert.equal(await ending(whole, { answer: 'n' }), ['3fa-S0'])
})

test('a strict command needs --yes for a prefix in a script, too', async () => {
  assert.match((await ending('3fa', { strict: true }))[0]!, /^3fa matches the agent 3fa-S0/)
  assert.equal(await ending('3fa', { strict: true, yes: true }), ['3fa-S0'])
})

test('an irreversible command never takes one name for another, but takes a prefix of the generated part', async () => {
  const end = (given: string, id: string, chosen: string) =>
    resolveToEnd('task', given, [{ id, chosen }], { yes: true, terminal: {} }).then(
      () => true,
      () => false,
    )
  for (const [given, id, chosen, isMeant] of [
    ['step-1', 'step-12-1-0-1a790bac', 'step-12', false],
    ['web', 'web-admin-0-1a790bac', 'web-admin', false],
    ['web-1', 'web-12-1a790bac', 'web', false],
    ['task-1', 'task-12', '', false],
    ['db', 'db-old', 'db-old', false],
    ['db', 'db-0-15e0d473-data', 'db-0-', false],
    ['web', 'web-12-1a790bac', 'web', true],
    ['web-12-1234', 'web-12-12345678', 'web', true],
    ['make-12', 'make-123456', 'make', true],
    ['3f', '3f9a1c2b-7d41-4c2e-9a55-0c1d2e3f4a5b', '', true],
  ] as const)
    assert.is(await end(given, id, chosen), isMeant, `${given} for ${id}`)
})

test('after refusing a prefix, a command asks for the whole name', async () => {
  const known = [{ id: 'db-of-last-year', chosen: 'db-of-last-year' }]
  const error = await resolveToEnd('volume', 'd', known, { yes: true, terminal: {} }).catch(
    (thrown) => thrown,
  )
  assert.is(error.advice, 'Give the whole name, such as db-of-last-year.')
})

test('the id of an ended framework is not the prefix of a running one', () => {
  const admin = { id: 'web-admin', row: { completed: false } }
  const both = [{ id: 'web', row: { completed: true } }, admin]
  assert.throws(() => runningFrameworks('web', both), /the framework web has ended/)
  assert.equal(runningFrameworks('we', both), [admin])
})

test('a filter can warn of a word that nothing matches, and passes ids that appear later', () => {
  const warnings: string[] = []
  const passes = idFilter('agent', 'hots-a', agents, (line) => warnings.push(line))
  assert.equal(warnings, ['warning: There is no agent hots-a. Did you mean host-a?'])
  assert.equal(['3fa-S0', 'hots-a-1'].filter(passes), ['hots-a-1'])
})

test('a filter includes everything that its word can mean, and refuses a meaningless word', () => {
  const passing = (given: string) =>
    agents.filter(({ id }) => idFilter('agent', given, agents)(id)).map(({ id }) => id)
  assert.is(passing('').length, 3)
  assert.equal(passing('3fb'), ['3fb-S1', '3fb-S10'])
  assert.equal(passing('3fb-S1'), ['3fb-S1'])
  assert.equal(passing('host-b'), ['3fb-S1', '3fb-S10'])
  assert.throws(() => passing('hots-a'), /There is no agent hots-a/)
})

test('an unknown name is reported with the nearest one', () => {
  assert.is(refusal('hots-a').advice, 'Did you mean host-a?')
  assert.match(refusal('9').advice, /^List the existing ones/)
})

test('names are separated by blanks or commas, unless a comma belongs to a known name', () => {
  assert.equal(namesIn(['a,b', 'c', ' a']), ['a', 'b', 'c', ' a'])
  assert.equal(namesIn(['a, b,']), ['a', 'b'])
  assert.equal(
    namesIn(['a,b', 'c,d'], (name) => name === 'a,b'),
    ['a,b', 'c', 'd'],
  )
  assert.equal(idsIn(['3fa,host-b'], agents), ['3fa', 'host-b'])
  assert.equal(idsIn([''], agents), [''], 'nothing is not a list of nothing')
})

test('a command for running tasks finds the one that runs among those that have ended', async () => {
  const task = (id: string, state: string) => ({
    task_id: { value: id },
    framework_id: { value: 'f' },
    state,
  })
  const running = task('web-2', 'TASK_RUNNING')
  const ended = task('web-1', 'TASK_FINISHED')
  const get_tasks = { tasks: [running], unreachable_tasks: [], completed_tasks: [ended] }
  const client = { master: async () => ({ get_tasks }) } as unknown as ClusterClient
  assert.is(await findRunningTask(client, 'web'), running)
  assert.is(await findRunningTask(client, 'web-1'), ended)
})

test('the host name or id of an unreachable agent finds it, and wins over a prefix', async () => {
  const agent_info = { id: { value: 'db7-S10' }, hostname: 'web' }
  const lost = ['h2', 'db', 'web', 'twice', 'twice'].map((hostname, index) => ({
    id: `db7-S${index}`,
    hostname,
    state: 'unreachable',
  }))
  const master = async () => ({
    get_agents: { agents: [{ agent_info }], recovered_agents: [] },
    get_agent_health: { agents: lost },
  })
  const find = (given: string) =>
    agentNamed({ master } as unknown as ClusterClient, given).then(
      ({ id }) => id.value,
      ({ code, message }) => `${code}: ${message}`,
    )
  assert.is(await find('h2'), 'db7-S0')
  assert.is(await find('db'), 'db7-S1')
  assert.is(await find('db7-S1'), 'db7-S1')
  assert.is(await find('web'), 'db7-S10')
  assert.match(await find('twice'), /^AMBIGUOUS_ID: .*db7-S3 \(unreachable\)/)
})

test('a guess differs in at most a third of its letters', () => {
  assert.is(nearest('agnet', ['master', 'agent']), 'agent')
  assert.is(nearest('clutser', ['cluster', 'output']), 'cluster')
  assert.is(nearest('zzz', ['agent']), undefined)
})

/** Oldest first. Those with a `!` have ended. */
const meant = (typed: string, ...ids: string[]) =>
  resolveTask(
    typed,
    ids.map((id) => ({ id: id.replace('!', ''), isLive: !id.includes('!') })),
  ).id

test('whoever sees the tasks of only one role may leave it out', () => {
  const own = 'shop~web-0-1a790bac'
  const other = 'db-0-25d8840c'
  assert.is(meant('web-0', own), own)
  for (const typed of ['shop/web', 'shop/web-0', 'shop/web-0-1a', 'shop~web'])
    assert.is(meant(typed, own, other), own)
  assert.throws(() => meant('db-0', own), /no task db-0/)
  assert.throws(() => meant('web-0', own, other), /no task web-0/)
  const ofTeam = [own, other].map((id) => ({ id, isLive: true, role: 'shop' }))
  assert.is(resolveTask('web-0', ofTeam).id, own)
})

test('the name of an instance means its present task, or else its last one', () => {
  const first = 'web-1-1a790bac'
  const second = 'web-1-25d8840c'
  const others = ['web-10-3b3b3b3b', 'web-admin-0-4c4c4c4c', `${second}.proxy`]
  assert.is(meant('web-1', second, `${first}!`, ...others), second)
  assert.is(meant('web-1', `${first}!`, `${second}!`, ...others), second)
  assert.is(meant('web-1-1a', `${first}!`, second), first)
  assert.is(meant('web-1', 'web-1!', second), 'web-1')
  assert.is(meant(`${second}.pro`, second, ...others), `${second}.proxy`)
  assert.is(meant('web-1.proxy', second, ...others), `${second}.proxy`)
  assert.is(meant('shop/web-1.proxy', `shop~${second}.proxy`, first), `shop~${second}.proxy`)
})

test('the name of a service with several instances lists them', () => {
  const ids = ['shop~web-0-0f0f0f0f!', 'shop~web-0-1a790bac', 'shop~web-1-25d8840c']
  assert.throws(
    () => meant('shop/web', ...ids, 'shop~web-admin-0-4c4c4c4c'),
    /shop\/web is ambiguous, it matches 2: shop~web-0-1a790bac, shop~web-1-25d8840c\./,
  )
})

test('names of instances may be a list, and need no confirmation', async () => {
  const tasks = ['shop~web-0-1a790bac', 'db-0-25d8840c'].map((value) => ({
    task_id: { value },
    framework_id: { value: 'f' },
    state: 'TASK_RUNNING',
  }))
  const get_tasks = { tasks, unreachable_tasks: [], completed_tasks: [] }
  const client = { master: async () => ({ get_tasks }) } as unknown as ClusterClient
  const caution = { yes: false, terminal: { ask: async () => 'no' } }
  assert.equal(await findTasks(client, ['shop/web-0,db'], caution), tasks)
  assert.is(await findRunningTask(client, 'shop/web'), tasks[0])
})

test("a member's short names are in --role, else in her default team, even if she has left it", async () => {
  let role = ''
  const find = (typed: string, team: string, ...instances: string[]) => {
    const tasks = instances.map((name) => ({
      task_id: { value: `${name}-1a790bac` },
      framework_id: { value: 'f' },
      state: 'TASK_RUNNING',
    }))
    const get_tasks = { tasks, unreachable_tasks: [], completed_tasks: [] }
    const get_teams = { teams: [{ name: team }], default_team: 'shop' }
    const client = {
      role,
      master: async () => ({ get_tasks, get_teams }),
    } as unknown as ClusterClient
    return findRunningTask(client, typed).then(
      ({ task_id }) => task_id.value,
      ({ advice }) => advice,
    )
  }
  const all = ['shop~dev~db-0', 'shop~db-0', 'shop~dev~web-0']
  assert.is(await find('db-0', 'shop', ...all), 'shop~db-0-1a790bac')
  assert.is(await find('web', 'shop', ...all), 'Did you mean shop/dev/web?')
  assert.is(await find('db-0', 'lab', 'lab~db-0'), 'Did you mean lab/db-0?')
  role = 'shop'
  assert.is(await find('db', 'shop', 'db-0', 'dbadmin-0', ...all), 'shop~db-0-1a790bac')
  assert.is(await find('db-0-1a79', 'shop', 'db-0', ...all), 'db-0-1a790bac')
  assert.is.not(await find('db', 'shop', 'db-0'), 'db-0-1a790bac')
  role = 'shop/dev'
  assert.is(await find('db-0', 'shop', ...all), 'shop~dev~db-0-1a790bac')
  assert.is(await find('db-0', 'shop', 'shop~db-0'), 'Did you mean shop/db-0?')
  assert.is(await find('shop/db-0', 'shop', ...all), 'shop~db-0-1a790bac')
})

test('the master lists all tasks only for a name that begins no id as it stands', async () => {
  const ids = ['web-0-1a790bac', 'web-0-1a790bac.logs', 'db-0-2b790bac', 'shop~db-0-3c790bac']
  const tasks = ids.map((value) => ({
    task_id: { value },
    framework_id: { value: 'f' },
    state: 'TASK_RUNNING',
  }))
  const find = async (typed: string, role = '') => {
    const sizes: number[] = []
    const master = async (_call: unknown, { id_prefix = '' }) => {
      const listed = tasks.filter(({ task_id }) => task_id.value.startsWith(id_prefix))
      sizes.push(listed.length)
      return { get_tasks: { tasks: listed, unreachable_tasks: [], completed_tasks: [] } }
    }
    const found = await findRunningTask({ master, role } as unknown as ClusterClient, typed)
    return [found.task_id.value, sizes]
  }
  assert.equal(await find('web'), [ids[0], [2]])
  assert.equal(await find('web.logs'), [ids[1], [2]])
  assert.equal(await find('shop/db'), [ids[3], [4]])
  assert.equal(await find('db', 'shop'), [ids[3], [1, 4]])
})

test.run()
