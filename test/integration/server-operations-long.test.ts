/** Each operation on servers once, with real processes. test/simulation/servers has the variants. */
import { copyFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { storeChange } from '../../src/host/files/changes.ts'
import { freePorts, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('operations on servers')
const slow = { timeoutMs: 400_000 }
const old = new Server('old', await freePorts())
const next = new Server('next', await freePorts())
const scratch = temporaryDirectory('operations')
let restored = ''
test.after(() => Promise.all([old.stop(), next.stop()]))

/** Returns a function that says whether a copy of the new login works. */
async function issue(name: string): Promise<() => Promise<boolean>> {
  const copy = join(scratch, `${name}.creds`)
  await old.run(`security issue operator ${name}`)
  copyFileSync(join(old.host.keys, 'credentials', `${name}.creds`), copy)
  return async () => (await old.try(`agent ls --nats-credentials ${copy}`)).code === 0
}

test(
  '"meseta actor" shows the actors of the daemon, through the broker and without it',
  slow,
  async () => {
    await old.start('init --no-agent')
    assert.match(await old.run('actor info daemon-server'), /serving.*membership\.member/)
    const tree = await old.run(`actor daemon --dir ${old.host.directory}`)
    for (const name of ['backups', 'health', 'audit']) assert.match(tree, `daemon-${name} `)
  },
)

test('a revocation that is stored holds, although its command told no server', slow, async () => {
  const bobWorks = await issue('bob')
  await storeChange(old.host, ({ authority }) => authority.revoke('bob', new Date()))
  const isRevoked = () =>
    old.host.authority!.issued.some((each) => each.name === 'bob' && each.revoked)
  await until(isRevoked, { what: 'the server to notice', timeoutMs: 120_000 })
  await until(async () => !(await bobWorks()), { what: 'the end of the login', ...patiently })
  assert.not.match(await old.run('actor tree'), 'asker', 'the watching node is not listed')
})

test('a revocation ends one login, and new keys end all', slow, async () => {
  const eveWorks = await issue('eve')
  const annWorks = await issue('ann')
  await old.run('security revoke eve --yes')
  assert.equal([await eveWorks(), await annWorks()], [false, true])
  assert.match(await old.run('security replace-keys --yes'), 'All keys are replaced')
  assert.not.ok(await annWorks())
})

test('a restore retires the old server', slow, async () => {
  const file = join(scratch, 'backup')
  await old.run(`backup save ${file} --unencrypted`)
  restored = await next.start(`init --no-agent --yes --from-backup ${file}`)
  await until(() => old.host.server === undefined, { what: 'the retirement', ...patiently })
})

test('a server joins, and deletes its keys when it is removed', slow, async () => {
  await old.run(`${/meseta (join \S+\.server\..*)/.exec(restored)?.[1]}`)
  assert.is(next.host.shared.servers.length, 2)
  await next.run('server rm old --yes')
  const hasKeys = () =>
    readdirSync(old.host.directory, { recursive: true }).some((path) => /\.pem$/.test(String(path)))
  await until(() => !hasKeys(), { what: 'the end of its keys', ...patiently })
})

test('a server gets a new address', slow, async () => {
  await next.run(`init --address 127.0.0.2 --dir ${next.host.directory}`)
  assert.is(next.host.shared.servers[0]?.address, '127.0.0.2')
})

test.run()
