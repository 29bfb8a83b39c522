/** What `host lost`, `agent gone`, `agent drain --wait` and `agent activate` decide. */
import { CommandError } from '../../src/base/command-error.ts'
import { agentNamed } from '../../src/cluster/agents.ts'
import { activateAgent, awaitDrained } from '../../src/cluster/drains.ts'
import { remainsOf } from '../../src/host/authority/lost-hosts.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('lost hosts')

const day = (number) => Date.UTC(2030, 0, number)
/** Its key is the first letter of its role, and the day of its issue. */
const login = (role, number, more = {}) => ({
  role,
  name: `${role}-h2`,
  key: `${role[0]}${number}`,
  issued: new Date(day(number)).toISOString(),
  ...more,
})
const [a1, p1, a5, p5] = [1, 5].flatMap((at) => [login('agent', at), login('proxy', at)])
const unreachable = (id, at) => ({
  id,
  hostname: 'h2',
  state: 'unreachable',
  since: day(at) / 1000,
})
const old = unreachable('old', 3)
const connected = [{ id: 'new', hostname: 'h2', node: 'agent-h2' }]
const uses = (agent, more = {}) => ({
  connected,
  running: new Map(Object.entries({ 'agent-h2': agent, ...more })),
})
const server = (hasAgent) => ({ servers: [{ name: 'h2', hasAgent }] })

/** The agents and logins that `host lost h2` ends, or its refusal. */
function ended(facts) {
  const nothing = { connected: [], absent: [], issued: [], servers: [], removed: [], restoredMs: 0 }
  try {
    const { agents, logins } = remainsOf('h2', { ...nothing, ...facts })
    return [...agents.map(({ id }) => id), ...logins.map(({ key }) => key)].join(' ')
  } catch ({ message, advice }) {
    return `${message}. ${advice}`
  }
}

const revoked = { revoked: new Date(day(4)).toISOString() }
const cases = {
  'a host with all its logins': [
    { absent: [unreachable('old', 6)], issued: [a1, p1, a5] },
    'old a1 a5 p1',
  ],
  'a host whose login was revoked by hand': [{ issued: [{ ...a1, ...revoked }] }, 'a1'],
  'a host that has missed a rotation': [
    { absent: [old], issued: [{ ...a5, replaces: ['a1'] }] },
    'old a5',
  ],
  'nothing when it is repeated': [{ issued: [{ ...a1, ...revoked, lost: true }] }, ''],
  'the old one of a reinstalled host': [
    { ...uses('a5'), absent: [old], issued: [a1, p1, a5, p5] },
    'old a1 p1',
  ],
  'the old login if its agent is gone already': [{ ...uses('a5'), issued: [a1, a5] }, 'a1'],
  'the old one if the new one runs 0.7.0': [
    { ...uses(undefined), absent: [old], issued: [a1, a5] },
    'old a1',
  ],
  'the old one if the new one has not started yet': [{ absent: [old], issued: [a1, a5] }, 'old a1'],
  'the old one while the new one reboots': [
    { absent: [{ id: 'new', hostname: 'h2', state: 'disconnected' }, old], issued: [a1, a5] },
    'old a1',
  ],
  'the old one if both are unreachable': [
    { absent: [unreachable('new', 7), old], issued: [a1, a5] },
    'old a1',
  ],
  'both if both are older than the restore': [
    { absent: [unreachable('new', 7), old], issued: [a1, a5], restoredMs: day(9) },
    'new old a1 a5',
  ],
  'no login that the new proxy uses': [
    { ...uses('a5', { 'proxy-h2': 'p1' }), absent: [old], issued: [a1, p1, a5] },
    'old a1',
  ],
  'all logins if the new host has joined with --name': [
    {
      connected: [{ id: 'new', hostname: 'h2', node: 'agent-other' }],
      running: new Map([['agent-other', 'x']]),
      absent: [old],
      issued: [a1],
    },
    'old a1',
  ],
  'the old one if the new one is a server': [
    { ...uses('a5'), ...server(true), absent: [old], issued: [a1, p1, a5, p5] },
    'old a1 p1',
  ],
  'the old one if the new one is a server without an agent': [
    { ...server(false), absent: [old], issued: [a1] },
    'old a1',
  ],
  'only the agent of a server that is down': [
    { ...server(true), absent: [old], issued: [a1, p1] },
    'old',
  ],
}
for (const [title, [facts, expected]] of Object.entries(cases))
  test(`"host lost" ends ${title}`, () => assert.is(ended(facts), expected))

test('"host lost" refuses a host that is there, and says what to do instead', () => {
  assert.match(ended({ ...uses('a1'), issued: [a1] }), /is not lost.*meseta host leave/)
  assert.match(ended({ ...uses(undefined), issued: [a1, a5] }), /is not lost/)
  assert.match(ended({ ...uses('a1'), ...server(true), issued: [a1] }), /server rm h2 --yes$/)
  const oldIsBack = { ...uses('a1'), absent: [unreachable('S2', 7)], issued: [a1, a5] }
  assert.match(ended(oldIsBack), /is not lost.*meseta agent gone S2 --yes$/)
})

const registered = (more = {}) => ({ agent_info: { id: { value: 'S1' }, hostname: 'h2' }, ...more })
const drain = (state, config = {}) => registered({ drain_info: { state, config } })

/** A master that shows the next of these moments each time that it lists its agents. */
function clientOf(...moments) {
  let now = {}
  return {
    async master({ name }) {
      if (name === 'REACTIVATE_AGENT') throw new CommandError('CONFLICT', 'refused')
      if (name === 'GET_AGENTS') now = moments.shift() ?? now
      else if (now.isBusy) throw new CommandError('TIMEOUT', 'no answer')
      const { agents = [], health = [], recovered_agents = [] } = now
      return { get_agents: { agents, recovered_agents }, get_agent_health: { agents: health } }
    },
  }
}

test('a final change asks for the id if a name fits two agents, and shows both', async () => {
  const client = clientOf({ agents: [registered({ active: true })], health: [old] })
  const error = await agentNamed(client, 'h2', { isFinal: true }).catch((error) => error)
  assert.is(error.code, 'AMBIGUOUS_ID')
  assert.match(error.message, 'S1 (active), old (unreachable)')
  assert.match(error.advice, 'Give the id')
  for (const id of ['S1', 'old'])
    assert.is((await agentNamed(client, id, { isFinal: true })).id.value, id)
  assert.is((await agentNamed(client, 'h2')).id.value, 'S1')
})

test('a drain succeeds only if the tasks have ended, or their agent is gone', async () => {
  const atOnce = { setTimeout: (run) => run() }
  const outcome = (...moments) =>
    awaitDrained(clientOf(...moments), 'S1', 'h2', { note() {} }, atOnce).then(
      () => 'drained',
      ({ advice }) => advice,
    )
  const away = (state, agents = []) => ({ agents, health: [{ id: 'S1', state }] })
  const cutOff = away('disconnected', [drain('DRAINING')])
  assert.is(await outcome(cutOff, away('awaited'), { agents: [drain('DRAINED')] }), 'drained')
  assert.is(await outcome(cutOff, {}), 'drained')
  const switchedOff = { health: [{ id: 'S1', state: 'unreachable', drained: true }] }
  assert.is(await outcome(switchedOff), 'drained')
  assert.is(await outcome({ ...cutOff, isBusy: true }, { agents: [drain('DRAINED')] }), 'drained')
  const failover = { recovered_agents: [{ id: { value: 'S1' } }], isBusy: true }
  assert.is(await outcome(cutOff, failover, { agents: [drain('DRAINED')] }), 'drained')
  assert.is.not(await outcome(cutOff, { isBusy: true }), 'drained')
  for (const before of [cutOff, away('awaited'), away('deactivated')])
    assert.match(await outcome(before, away('unreachable')), /meseta agent gone S1 --yes$/)
})

test('an activation during a drain says how to wait for its end, with the same grace', async () => {
  const agents = [drain('DRAINING', { max_grace_period: { nanoseconds: 30e9 } })]
  const { advice } = await activateAgent(clientOf({ agents }), 'S1', 'h2').catch((error) => error)
  assert.match(advice, /: meseta agent drain S1 --grace 30s --wait && meseta agent activate S1$/)
})

test.run()
