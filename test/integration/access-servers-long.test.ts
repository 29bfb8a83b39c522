/**
 * The table of test/support/access-table.ts on the servers of `meseta init`: under a new leader,
 * after a restore, and with new keys. The cluster stores the rules and a team; no node has a file.
 * As root, they run the newest broker; access-long.test.ts has the oldest.
 */
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { decodeJoinToken } from '../../src/security/broker/join-token.ts'
import type { Role } from '../../src/security/broker/roles.ts'
import { nodeName } from '../../src/security/servers/server.ts'
import { Client, callOf, type Described, type Login, logIn, of } from '../support/access/client.ts'
import { acls, brokerLogins, httpLogins, trials } from '../support/access/trials.ts'
import { loginOfRole } from '../support/access-table.ts'
import { installNewestBroker } from '../support/newest-broker.ts'
import { freePorts, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('access on servers')
const slow = { timeoutMs: 400_000 }
const directory = temporaryDirectory('access-servers')

/** `ann` is in a team, `former` has left it, and the third was never in one. */
const members = { inTeam: 'ann', withoutTeam: ['former', loginOfRole.member] }

const broker = process.getuid?.() === 0 ? { NATS_SERVER_BIN: installNewestBroker() } : {}
const first = new Server('first', await freePorts(), broker)
const second = new Server('second', await freePorts(), broker)
/** At the address of the lost server, where the agent finds it. */
const restored = new Server('restored', second.port, broker)

type Issued = Pick<Described, 'logins' | 'tokens'>
let issued: Issued
let client: Client | undefined

test.after(async () => {
  await client?.close()
  await Promise.all([first, second, restored].map((server) => server.stop()))
})

async function issueAll(server: Server): Promise<Issued> {
  const folder = temporaryDirectory('logins')
  const logins: Login[] = []
  const tokens = new Map<string, string>()
  const keep = (name: string, role: Role, printed: string) => {
    const decoded = decodeJoinToken(printed)
    if (!decoded.ok) throw new Error(decoded.error)
    const { credentials, http_token } = decoded.value
    const login = { name, role, credentials: join(folder, `${name}.creds`) }
    writeFileSync(login.credentials, credentials)
    logins.push(login)
    if (http_token !== undefined) tokens.set(name, http_token)
  }
  for (const name of ['ann', 'former'])
    keep(name, 'member', await server.run(`team member add lab ${name}`))
  for (const [name, role] of brokerLogins)
    if (role !== 'master')
      keep(name, role, await server.run(`security issue ${role} ${name} --join`))
  for (const name of [loginOfRole.member, ...httpLogins])
    tokens.set(
      name,
      await server.run(
        `security token ${name}${name === 'screen' ? ' --read-only' : ' --operator'}`,
      ),
    )
  // With an admin's login and without the keys, the command cannot revoke her.
  const admin = `--nats-credentials ${join(folder, 'admin.creds')}`
  assert.match(await server.run(`team member rm lab former ${admin}`), 'can do nothing')
  return { logins, tokens }
}

function describe({ host, port, gateway }: Server, { logins, tokens }: Issued): Described {
  return {
    brokers: [`127.0.0.1:${port + 1}`],
    caFile: join(host.keys, 'ca.pem'),
    gateway,
    logins,
    tokens,
    members,
  }
}

/** Only servers have the login of a master. */
function masterOf({ host }: Server): Login {
  const name = nodeName('master', host.requireServer())
  return { name, role: 'master', credentials: host.path('server', 'credentials', `${name}.creds`) }
}

async function tryMember(client: Client): Promise<void> {
  const { task } = client.target
  const kill = callOf('KILL_TASK', { task_id: { value: task } })
  assert.is(await client.overBroker('ann', of.masterCall, kill), 'denied')
  assert.is(await client.overHttp('ann', 'POST /api/v1', kill), 'denied')
  const app = { id: '/own', cmd: 'true', instances: 0 }
  assert.is(await client.overHttp('ann', 'POST /v2/apps', app), 'answered')
  const remove = callOf('REMOVE_SERVICE', { name: 'lab/own' })
  assert.is(await client.overBroker('ann', of.workCall, remove), 'answered')
  await client.findTarget()
  assert.is(client.target.task, task)
}

/** Adds the tests of the table, for the logins in `issued`. */
function testTable(when: string, server: Server): void {
  test(`${when}, all logins connect, and the service runs`, slow, async () => {
    client = new Client(
      describe(server, { ...issued, logins: [...issued.logins, masterOf(server)] }),
    )
    await client.connect()
    await client.prepare()
  })
  test(`${when}, a member works in her team, and cannot kill the task of another`, slow, () =>
    tryMember(client as Client),
  )
  for (const [title, run] of trials) test(`${when}, ${title}`, slow, () => run(client as Client))
}

async function assertRefused(server: Server, { logins, tokens }: Issued): Promise<void> {
  const cluster = describe(server, { logins, tokens })
  for (const login of logins) {
    const outcome = () =>
      logIn(cluster, login).then(
        (connection) => connection.close().then(() => 'admitted'),
        // Any other error is a handshake that has taken too long.
        ({ code }) => code === 'AUTHORIZATION_VIOLATION' && 'refused',
      )
    assert.is(await until(outcome, { what: 'the broker', ...patiently }), 'refused', login.name)
  }
  for (const [name, token] of tokens) assert.is(await server.statusWith(token), 401, name)
}

const lineFor = (role: string, printed: string) =>
  new RegExp(`join \\S+\\.${role}\\..*`).exec(printed)?.[0] ?? printed

async function leaderOf(server: Server): Promise<string | undefined> {
  const all: Array<{ name: string; leads: boolean }> = JSON.parse(
    await server.run('server ls -o json'),
  )
  return all.find(({ leads }) => leads)?.name
}

test('a second server takes the lead from the one that stored the rules', slow, async () => {
  const printed = await first.start('init')
  writeFileSync(join(directory, 'acls.json'), JSON.stringify(acls))
  await first.run(`acl set ${join(directory, 'acls.json')}`)
  await first.run('team add lab')
  issued = await issueAll(first)
  await second.start(`${lineFor('server', printed)} --no-agent`)
  assert.is(await leaderOf(second), 'first')
  // The brokers have reloaded their settings for each login, and for the second server.
  assert.not.match(first.log + second.log, /\[ERR\].*(?:\$SYS|[Rr]eload|[Aa]ccount)/)
  await second.run('server rm first --yes')
  await until(async () => (await leaderOf(second)) === 'second', {
    what: 'the new leader',
    ...patiently,
  })
})

testTable('under the new leader', second)

test(
  'after a restore, no login but that of an agent works until it is confirmed',
  slow,
  async () => {
    await client?.close()
    const backup = join(directory, 'backup')
    await second.run(`backup save ${backup} --unencrypted`)
    await second.stop()
    await restored.start(`init --from-backup ${backup} --no-agent`)
    await assertRefused(restored, {
      ...issued,
      logins: issued.logins.filter(({ role }) => role !== 'agent'),
    })
    await restored.run('security confirm --yes')
  },
)

testTable('after the restore', restored)

test('after the keys are replaced, no old login works', slow, async () => {
  await client?.close()
  const master = { ...masterOf(restored), credentials: join(directory, 'master.creds') }
  copyFileSync(masterOf(restored).credentials, master.credentials)
  const old = { ...issued, logins: [...issued.logins, master] }
  const printed = await restored.run('security replace-keys --yes')
  await first.run(lineFor('agent', printed))
  issued = await issueAll(restored)
  await assertRefused(restored, old)
})

testTable('with the new keys', restored)

test.run()
