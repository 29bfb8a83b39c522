/** A service behind the proxy of `meseta up --secure`, and behind the real Traefik. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { certificateAuthority } from '../support/certificates.ts'
import { meseta, Running, RunningUp } from '../support/meseta.ts'
import { bundleFor, fetchAt } from '../support/routes.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { hasTraefik, startTraefik } from '../support/traefik.ts'
import { until } from '../support/wait.ts'

const test = suite('the entrance')
const withTraefik = hasTraefik() ? test : test.skip
const slow = { timeoutMs: 300_000 }
const patiently = { timeoutMs: 120_000, intervalMs: 200 }
const [first, second] = [1, 2].map(() => certificateAuthority(temporaryDirectory('authority')))
let up: RunningUp

test.before(async () => {
  up = await new RunningUp(['--secure', '--agents', '1', '--http-port', '0']).ready()
})
test.after(async () => {
  up.child.kill('SIGTERM')
  await up.ended
})

const login = () => ({ MESETA_CONFIG: join(up.directory, 'security/credentials/operator.toml') })
const setSecret = (value: string) =>
  new Running(['secret', 'set', 'cert'], login(), Buffer.from(value)).ended

test('a secret gives a route HTTPS, and only a good one renews it', slow, async () => {
  const program = `require('http').createServer((request, response) =>
    response.end(request.headers['x-forwarded-proto'])).listen(process.env.PORT)`
  const route = { host: 'shop.example', tls: 'cert' }
  const shop = { command: [process.execPath, '-e', program], ports: ['http'], route }
  const path = join(up.directory, 'shop.json')
  writeFileSync(path, JSON.stringify({ service: { shop } }))
  await until(async () => (await meseta(['service', 'ls'], login())).code === 0, {
    what: 'the scheduler',
    ...patiently,
  })
  const applied = await meseta(['apply', '-f', path], login())
  assert.match(applied.stdout + applied.stderr, /the secret cert is not set/)
  await up.says(/^routes /m)
  const [, http, https] = /^routes +\S+:(\d+), \S+:(\d+)$/m.exec(up.stdout)!.map(Number)
  const serves = ({ caFile }: { caFile: string }) => {
    const options = { ca: readFileSync(caFile) }
    const ask = () => fetchAt(['127.0.0.1', https!], 'https://shop.example', options)
    return until(async () => (await ask()).text === 'https', { what: 'HTTPS', ...patiently })
  }
  await setSecret(bundleFor(first!, 'DNS:shop.example'))
  await serves(first!)
  const { headers } = await fetchAt(['127.0.0.1', http!], 'http://shop.example/a')
  assert.is(headers.location, `https://shop.example:${https}/a`)

  const wrong = await setSecret(bundleFor(second!, 'DNS:other.example'))
  assert.is.not(wrong.code, 0)
  assert.match(wrong.stderr, /certificate for other\.example, not for shop\.example/)
  await serves(first!)
  await setSecret(bundleFor(second!, 'DNS:*.example,DNS:shop.example'))
  await serves(second!)
  assert.match((await meseta(['service', 'routes'], login())).stdout, /cert until \d{4}-/)
})

withTraefik('Traefik finds the service at the gateway', slow, async () => {
  const [gateway] = /(?<=web pages.*)http:\/\/127\.0\.0\.1:\d+/.exec(up.stdout)!
  const traefik = await startTraefik(`${gateway}/traefik`)
  const options = { rejectUnauthorized: false }
  const ask = () => fetchAt(traefik.at('websecure'), 'https://shop.example', options)
  await until(async () => (await ask()).text === 'https', {
    what: 'Traefik',
    ...patiently,
  }).finally(traefik.stop)
})

test.run()
