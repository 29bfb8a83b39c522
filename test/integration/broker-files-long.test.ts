/** Changes of an authority, while its brokers run. */
import { spawnSync } from 'node:child_process'
import {
  appendFileSync,
  chmodSync,
  copyFileSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { checkAuthority } from '../../src/host/doctor/authority.ts'
import { meseta } from '../support/meseta.ts'
import { brokerAddress, Secured } from '../support/secured.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('files of brokers')
const clusters: Secured[] = []
test.after(() => Promise.all(clusters.map((each) => each.end())))

function authority(): Secured {
  clusters.push(new Secured())
  return clusters.at(-1)!
}
const read = (path: string) => readFileSync(path, 'utf8')

test('every command keeps what an operator added', async () => {
  const secured = authority()
  const first = await brokerAddress()
  const second = await brokerAddress()
  const third = await brokerAddress()
  await secured.security('init', '--brokers', `${first},${second}`)
  const conf = secured.brokerFile(first, 'nats.conf')
  const accounts = secured.brokerFile(first, 'accounts.conf')
  const settings = join(secured.directory, 'credentials', 'master.toml')
  const edited = read(conf)
    .replace('8MB', '16MB')
    .replace('  name: meseta', '  name: meseta\n  connect_retries: 7')
    .concat('max_connections: 5000 # ours\n')
  writeFileSync(conf, edited)
  chmodSync(conf, 0o600)
  appendFileSync(accounts, 'max_subscriptions: 9000\n')
  appendFileSync(settings, 'acls = "rules.json"\n')

  for (const command of [
    'issue operator eve',
    'issue master master',
    'revoke eve --yes',
    'rotate master --yes',
    'renew',
  ]) {
    await secured.security(...command.split(' '))
    assert.is(read(conf), edited, command)
  }
  const said = await secured.security('init', '--brokers', `${first},${third}`, '--yes')

  const withoutRoutes = (text: string) => text.replace(/routes: .*/, '')
  const route = (address: string) => address.replace(/\d+$/, (port) => `${Number(port) + 2000}`)
  assert.is(withoutRoutes(read(conf)), withoutRoutes(edited))
  assert.equal(
    [first, second, third].map((address) => read(conf).includes(route(address))),
    [true, false, true],
  )
  assert.match(said, `Stop the broker ${second}`)
  assert.is(statSync(conf).mode & 0o777, 0o600)
  assert.match(read(accounts), /\}\nmax_subscriptions: 9000\n$/)
  assert.match(read(settings), 'acls = "rules.json"')
  assert.match(read(settings), third)
  await secured.start(first)
})

test('the files follow an authority that was moved, and another --broker-dir', async () => {
  const before = authority()
  const secured = authority()
  const address = await brokerAddress()
  await before.security('init', '--brokers', address)
  renameSync(before.directory, secured.directory)
  await secured.security('issue', 'operator', 'ops')
  await secured.start(address)
  for (const place of ['/etc/nats', '/srv/nats']) {
    await secured.security('init', '--brokers', address, '--broker-dir', place, '--yes')
    assert.match(read(secured.brokerFile(address, 'nats.conf')), `key_file: "${place}/key.pem"`)
  }
})

test('a revocation is reported for each broker until that broker has applied it', async () => {
  const secured = authority()
  const first = await brokerAddress()
  const second = await brokerAddress()
  const levels = async () => {
    const { code, stdout } = await secured.run('status', '-o', 'json')
    return [code, ...JSON.parse(stdout).map(({ level }: { level: string }) => level)]
  }
  await secured.security('init', '--brokers', first)
  await secured.start(first)
  await secured.security('issue', 'operator', 'eve')
  assert.equal(await levels(), [0, 'ok'])
  const grown = await secured.security('init', '--brokers', `${first},${second}`, '--yes')
  assert.match(grown, `Restart the broker ${first}`)

  assert.match(await secured.security('revoke', 'eve', '--yes'), 'eve can still log in')
  assert.not(await secured.reload(first))
  assert.equal(await levels(), [1, 'bad', 'warn'])
  const complaint = `the broker ${first} has not applied the revocation of eve`
  assert.match(await secured.security('revoke', 'eve'), complaint)
  const config = join(secured.directory, 'credentials', 'admin.toml')
  assert.match((await meseta(['doctor', '--config', config])).stdout, `bad   ${complaint}`)

  await secured.stop(first)
  for (const address of [first, second]) await secured.start(address)
  assert.equal(await levels(), [0, 'ok', 'ok'])

  // The broker that is behind now announces the other one, which must not answer in its place.
  await until(() => secured.logOf(first).includes('Route connection created'), { what: 'a route' })
  await secured.security('issue', 'framework', 'shop')
  const shop = await secured.plainClient(first, secured.credentials('shop'))
  await secured.security('revoke', 'shop', '--yes')
  assert.ok(await secured.reload(second))
  assert.equal(await levels(), [1, 'bad', 'ok'])
  assert.ok(await secured.reload(first))
  assert.equal(await levels(), [0, 'ok', 'ok'])
  await shop.closed()

  // Back to one broker, without a restart.
  assert.match(
    await secured.security('init', '--brokers', first, '--yes'),
    `Reload the broker ${first}`,
  )
  assert.ok(await secured.reload(first))
})

test('a renewal is applied only when the broker serves the new certificate', async () => {
  const secured = authority()
  const address = await brokerAddress()
  const place = temporaryDirectory('broker')
  const copy = (...files: string[]) => {
    for (const file of files) copyFileSync(secured.brokerFile(address, file), join(place, file))
  }
  await secured.security('init', '--brokers', address, '--broker-dir', place)
  for (const name of ['eve', 'bob']) await secured.security('issue', 'operator', name)
  await secured.security('revoke', 'eve', '--yes')
  copy('cert.pem', 'key.pem')
  await secured.start(address)

  await secured.security('renew')
  const { stdout } = await secured.run('status')
  assert.match(stdout, /has not applied the renewal of the certificates\n/)
  assert.match(stdout, 'Copy accounts.conf, cert.pem and ca.pem')
  await secured.security('revoke', 'bob', '--yes')
  assert.match((await secured.run('status')).stdout, /may still work there: bob\n/)

  assert.ok(await secured.reload(address))
  const stale = await secured.run('status')
  assert.is(stale.code, 1)
  assert.match(stale.stdout, 'still serves another certificate')
  copy('cert.pem')
  assert.ok(await secured.reload(address))
  await secured.security('status')
})

test('a later init keeps what it is not given, and prints only what changes', async () => {
  const secured = authority()
  await secured.security('init', '--brokers', 'h1', '--masters', 'm1', '--cluster-name', 'prod-eu')
  const grown = await secured.security('init', '--brokers', 'h1,h2', '--yes')
  assert.match(grown, 'The authority of prod-eu')
  assert.match(grown, /Start the new brokers:\n.* on h2\n/)
  assert.match(grown, 'still list only the brokers h1:4222.')
  assert.not.match(grown, 'HOST-OF')
  const more = await secured.security('init', '--masters', 'm1,m2,m3', '--yes')
  assert.match(more, 'still list only the masters m1.')
  assert.equal(more.match(/HOST-OF-\w+/g), ['HOST-OF-m2', 'HOST-OF-m3'])
  assert.is((await secured.run('init', '--cluster-name', 'meseta', '--yes')).code, 2)
})

function isStrict(secured: Secured, address: string): boolean {
  const files = [join(secured.directory, 'ca.pem'), secured.brokerFile(address, 'cert.pem')]
  const verify = ['verify', '-x509_strict', '-purpose', 'sslserver', '-CAfile', ...files]
  return spawnSync('openssl', verify).status === 0
}

test('certificates pass strict checks, also with the longest name of a cluster', async () => {
  const secured = authority()
  const address = await brokerAddress()
  await secured.security('init', '--brokers', address, '--cluster-name', 'c'.repeat(64))
  assert.ok(isStrict(secured, address))
  assert.equal(checkAuthority(secured.credentials('admin'), Date.now()), [])
  const inTenYears = Date.now() + 3600 * 86_400_000
  assert.match(
    checkAuthority(secured.credentials('admin'), inTenYears)[0]?.what,
    'valid only until',
  )
})

test('the certificates of an older release are renewed while clients stay connected', async () => {
  const secured = authority()
  const address = await brokerAddress()
  secured.beginAsOlderRelease(address)
  await secured.security('init', '--brokers', address)
  await secured.start(address)
  const onHost = join(temporaryDirectory('host'), 'admin.creds')
  copyFileSync(secured.credentials('admin'), onHost)
  const events: string[] = []
  const connection = await secured.ownClient(address, onHost)
  connection.onStatus(({ type }) => events.push(type))
  const advice = (credentials: string) =>
    checkAuthority(credentials, Date.now()).map(({ next }) => /security (\w+)/.exec(`${next}`)?.[1])
  assert.not(isStrict(secured, address))
  assert.equal(advice(secured.credentials('admin')), ['rotate', 'renew'])
  assert.equal(advice(onHost), ['rotate'])

  await secured.security('renew')
  await secured.ownClient(address, secured.credentials('admin'))
  assert.ok(await secured.reload(address))

  assert.ok(isStrict(secured, address))
  assert.match(read(secured.credentials('admin')), read(join(secured.directory, 'ca.pem')))
  assert.equal(advice(secured.credentials('admin')), ['rotate'])
  await secured.security('status')
  await secured.ownClient(address, onHost)
  await connection.flush()
  assert.equal(events, [])
})

test.run()
