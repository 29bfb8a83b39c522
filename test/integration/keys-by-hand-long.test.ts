/** New keys for a cluster that was set up by hand, as docs/operate/keys.md says. */
import { appendFileSync, copyFileSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { meseta, Running } from '../support/meseta.ts'
import { brokerAddress, Secured } from '../support/secured.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('keys by hand')
const secured = new Secured()
const work = temporaryDirectory('keys')
const nodes: Running[] = []
test.after(async () => {
  for (const { child } of nodes) child.kill()
  await Promise.all(nodes.map(({ ended }) => ended))
  await secured.end()
})

const configOf = (name: string) => join(secured.directory, 'credentials', `${name}.toml`)
const env = { MESETA_CONFIG: configOf('admin'), MESETA_REQUEST_TIMEOUT_MS: '20000' }
const read = (path: string) => readFileSync(path, 'utf8')
const patiently = { timeoutMs: 120_000, intervalMs: 500 }

async function admin(line: string, input?: string): Promise<string> {
  const args = line.split(' ')
  const ended = input ? new Running(args, env, Buffer.from(input)).ended : meseta(args, env)
  const { code, stdout, stderr } = await ended
  assert.is(code, 0, stderr)
  return stdout
}

test('running nodes follow new keys, and old logins end', { timeoutMs: 400_000 }, async () => {
  const address = await brokerAddress()
  await secured.security('init', '--brokers', address)
  for (const [role, name] of Object.entries({ node: 'scheduler', operator: 'ann', admin: 'eve' }))
    await secured.security('issue', role, name)
  await secured.security('revoke', 'eve', '--yes')
  await secured.security('token', 'ops', '--operator')
  appendFileSync(secured.brokerFile(address, 'accounts.conf'), 'max_subscriptions: 9000\n')
  await secured.start(address)
  for (const name of ['master', 'scheduler'])
    nodes.push(
      new Running(['start', '--config', configOf(name), name, '--work-dir', join(work, name)]),
    )
  await until(() => admin('secret set password', 'hidden'), { what: 'the scheduler', ...patiently })
  const keys = () => readdirSync(join(work, 'scheduler', 'keys'))
  const oldKey = keys()
  const oldLogin = join(work, 'old.creds')
  const oldAuthority = read(join(secured.directory, 'ca.pem'))
  const oldBrokerKey = read(secured.brokerFile(address, 'key.pem'))
  copyFileSync(secured.credentials('admin'), oldLogin)

  assert.is((await secured.run('replace-keys')).code, 2)
  const printed = await secured.security('replace-keys', '--yes')
  assert.match(printed, secured.credentials('ann'))
  assert.not.match(printed, secured.credentials('eve'))
  assert.match(printed, 'meseta security token ops --operator')
  await secured.stop(address)
  await secured.start(address)
  await secured.security('status')
  await admin('secret replace-key')

  assert.is(keys().length, 1)
  assert.not.equal(keys(), oldKey)
  assert.match(await admin('secret set password -o json', 'hidden'), '"change": "none"')
  await until(() => admin('agent ls').then(() => true), { what: 'the master', ...patiently })
  const asAnn = await meseta(['secret', 'replace-key'], { MESETA_CONFIG: configOf('ann') })
  assert.match(asAnn.stderr, 'DENIED')
  const trusting = ['--nats-ca', join(secured.directory, 'ca.pem')]
  const stolen = await meseta(['status', '--nats-credentials', oldLogin, ...trusting], env)
  assert.match(stolen.stderr, /Authorization Violation/i)
  assert.not.ok(read(secured.brokerFile(address, 'ca.pem')).includes(oldAuthority.trim()))
  assert.is.not(read(secured.brokerFile(address, 'key.pem')), oldBrokerKey)
  assert.is(statSync(join(secured.directory, 'ca-key.pem')).mode & 0o077, 0)
  assert.match(read(secured.brokerFile(address, 'accounts.conf')), 'max_subscriptions: 9000')
  assert.equal(JSON.parse(read(join(secured.directory, 'http.json'))).credentials, [])
})

test.run()
