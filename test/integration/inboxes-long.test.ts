/** Who receives the answers to a login, on a real broker. */

import { systemClock } from '../../src/adapters/index.ts'
import { checkAuthority } from '../../src/host/doctor/authority.ts'
import type { Connection } from '../../src/runtime/ports.ts'
import { Requests } from '../../src/runtime/remote/requests.ts'
import { Authority } from '../../src/security/broker/authority.ts'
import { type Role, roleNames } from '../../src/security/broker/roles.ts'
import { brokerAddress, Secured } from '../support/secured.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('inboxes')
const clusters: Secured[] = []
test.after(() => Promise.all(clusters.map((each) => each.end())))

/** A subject on which each role may make a request. */
const requestOf: Record<Role, string> = {
  master: 'meseta.master.call',
  agent: 'meseta.leader',
  node: 'meseta.master.call',
  proxy: 'meseta.work.routes',
  executor: 'meseta.executor.a.f.e.c.call',
  admin: 'meseta.master.call',
  operator: 'meseta.master.call',
  member: 'meseta.master.call',
  framework: 'meseta.framework.framework-1.call',
}
const patterns = ['_INBOX', '_REPLY', '_R_', '*']
  .flatMap((first) => ['>', '*', '*.*', '*.>', '*.*.*'].map((rest) => `${first}.${rest}`))
  .concat('>', ...roleNames.map((role) => `_REPLY.${role}-1.>`))

/** A running broker, two logins of each role, and something that answers every request. */
async function cluster({ isOlder = false } = {}) {
  const secured = new Secured()
  clusters.push(secured)
  const address = await brokerAddress()
  if (isOlder) secured.beginAsOlderRelease(address)
  await secured.security('init', '--brokers', address)
  await secured.start(address)
  for (const role of roleNames)
    for (const number of [1, 2]) await secured.security('issue', role, `${role}-${number}`)
  const plain = (name: string) => secured.plainClient(address, secured.credentials(name))
  const own = (name: string) => secured.ownClient(address, secured.credentials(name))
  const responder = await own('admin')
  for (const subject of new Set(Object.values(requestOf)))
    responder.subscribe(subject, ({ data, reply }) => responder.publish(reply!, data))
  await responder.flush()

  /** Lists `LISTENER hears ASKER` for all roles. Admins may subscribe to everything. */
  async function overheard(ask: (role: Role) => Promise<string>, askers = roleNames) {
    const heard = new Set<string>()
    const listeners = []
    for (const role of roleNames.filter((each) => each !== 'admin')) {
      const listener = await plain(`${role}-2`)
      for (const pattern of patterns)
        for (const queue of [{}, { queue: 'q' }])
          listener.subscribe(pattern, {
            ...queue,
            callback: (error, message) =>
              void (error || heard.add(`${role} hears ${message.string()}`)),
          })
      await listener.flush()
      listeners.push(listener)
    }
    for (const role of askers) assert.is(await ask(role), role)
    for (const listener of listeners) await listener.flush().then(() => listener.close())
    return [...heard].sort()
  }
  const askPlainly = async (role: Role) =>
    (await (await plain(`${role}-1`)).request(requestOf[role], role, { timeout: 20_000 })).string()
  const askAsMeseta = async (role: Role) => asker(await own(`${role}-1`))(role)
  return { secured, address, plain, own, overheard, askPlainly, askAsMeseta }
}

/** Makes requests on one inbox. Resolves with the answer, or with the code of the error. */
function asker(connection: Connection, timeoutMs = 20_000) {
  const requests = new Requests(connection, systemClock, crypto.randomUUID())
  return (role: Role) =>
    new Promise<string>((resolve) => {
      requests.request(requestOf[role], Buffer.from(role), timeoutMs, (outcome) =>
        resolve(outcome.ok ? Buffer.from(outcome.value).toString() : outcome.error.code),
      )
    })
}

test('only the login that asked receives the answer', async () => {
  const { overheard, askAsMeseta, askPlainly } = await cluster()
  assert.equal(await overheard(askAsMeseta), [])
  assert.equal(await overheard(askPlainly, ['operator', 'framework', 'executor']), [])
  // These two roles may make any call themselves.
  assert.equal(await overheard(askPlainly, ['node', 'admin']), [
    'node hears admin',
    'node hears node',
  ])
})

test('logins of an older release work, and a rotation separates them while they run', async () => {
  const { secured, address, own, overheard, askAsMeseta, askPlainly } = await cluster({
    isOlder: true,
  })
  const advice = () => checkAuthority(secured.credentials('admin'), Date.now())
  const rotation = () => advice().find(({ check }) => check === 'credentials')?.next
  assert.ok((await overheard(askAsMeseta)).includes('framework hears operator'))
  assert.match(rotation(), `security rotate ${roleNames.join(' ')} `)
  const askAsAgent = asker(await own('agent-1'), 1000)
  const isAnswered = async () => (await askAsAgent('agent')) === 'agent'
  await until(isAnswered, { what: 'an answer to the agent' })

  await secured.security('rotate', ...roleNames, '--yes')
  assert.ok(await secured.reload(address))

  await until(isAnswered, { what: 'the agent to return' })
  assert.equal(await overheard(askAsMeseta), [])
  assert.equal(await overheard(askPlainly, ['operator', 'framework', 'executor']), [])
  assert.is(rotation(), undefined)
})

test('calls and events still cross between accounts after a revocation, without a new login', async () => {
  const { secured, address, own } = await cluster()
  const operator = await own('operator-1')
  const master = await own('master-1')
  const events: string[] = []
  operator.onStatus(({ type }) => events.push(type))
  operator.subscribe('meseta.events.>', ({ subject }) => events.push(subject))
  const ask = asker(operator)
  assert.is(await ask('operator'), 'operator')
  for (const name of ['agent-2', 'operator-2']) {
    await secured.security('revoke', name, '--yes')
    assert.ok(await secured.reload(address))
    master.publish(`meseta.events.agent.${name}`, new Uint8Array())
    await master.flush()
    assert.is(await ask('operator'), 'operator')
  }
  assert.equal(events, ['meseta.events.agent.agent-2', 'meseta.events.agent.operator-2'])
})

test('a name keeps its account, and the command says when the spare accounts are used up', async () => {
  const { secured, address, plain } = await cluster()
  const authority = Authority.open(secured.directory)!
  const accounts = () => new Set(authority.issued.flatMap(({ account }) => account ?? []))
  authority.issue({ role: 'operator', name: 'operator-1' }, new Date())
  assert.is(accounts().size, 10)
  while (accounts().size < 100)
    assert.not(authority.issue({ role: 'framework', name: `f${accounts().size}` }, new Date()))
  await plain('f99')

  assert.match(await secured.security('issue', 'framework', 'late'), /only after a reload/)
  assert.ok(await secured.reload(address))
  await plain('late')
})

test.run()
