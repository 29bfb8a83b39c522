/** Routes and their certificates in a whole cluster in memory: who gets what, and when. */
import { Recipient } from '../../src/security/secrets/envelope.ts'
import { certificateAuthority } from '../support/certificates.ts'
import { gatewayWorld } from '../support/gateway-world.ts'
import { bundleFor } from '../support/routes.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('routes')
const acls = JSON.stringify({ teams: { red: ['ann'], blue: ['bob'] } })
const web = { command: 'sleep infinity', user: 'nobody', ports: ['http'] }

async function cluster() {
  const guarded = { authenticate: true, acls }
  const w = await WorkWorld.start({ agents: 1, master: guarded, agent: guarded })
  const work = (login: string | undefined, type: string, fields: object = {}) =>
    w.request('meseta.work.call', { type, [type.toLowerCase()]: fields }, login)
  await w.until(async () => (await work('ann', 'GET_SERVICES'))?.get_services)
  const apply = (login: string, service: object) => work(login, 'APPLY_WORK', { work: { service } })
  return { w, work, apply }
}

test('only a node gets a key, and only one that a route of its own role names', async () => {
  const { w, work, apply } = await cluster()
  const bundle = bundleFor(certificateAuthority(temporaryDirectory('routes')), 'DNS:shop.example')
  const keyLine = bundle.split('\n').at(-4)!
  await work('ann', 'SET_SECRET', { name: 'cert', value: Buffer.from(bundle).toString('base64') })
  const route = (host: string, tls: string) => ({ web: { ...web, route: { host, tls } } })
  assert.match(
    (await apply('bob', route('b.example', 'red/cert'))).error.message,
    /name of a secret/,
  )
  const [{ warnings }] = (await apply('bob', route('b.example', 'cert'))).apply_work.changes
  assert.match(warnings.join(), /is not set: run "meseta secret set blue\/cert"/)
  await apply('ann', route('shop.example', 'cert'))

  const listed = await work(undefined, 'GET_ROUTES')
  const [blue, red] = listed.get_routes.routes
  assert.is(blue.tls.certificate, undefined)
  const recipient = new Recipient()
  const public_key = Buffer.from(recipient.publicKey).toString('base64')
  const ask = (login?: string) =>
    work(login, 'GET_CERTIFICATE', { sha256: red.tls.certificate.sha256, public_key })
  for (const login of ['ann', 'bob', 'ops']) assert.is((await ask(login)).error.code, 'DENIED')
  const answer = await ask()
  const bytes = (field: string) => Buffer.from(answer.get_certificate[field], 'base64')
  assert.is(
    String(recipient.open({ public_key: bytes('public_key'), data: bytes('data') })),
    bundle,
  )
  assert.not(JSON.stringify([listed, answer]).includes(keyLine))

  await apply('ann', { web: { ...web, route: 'shop.example' } })
  await w.until(async () => (await ask()).error?.code === 'NOT_FOUND')
  await w.stop()
})

test('services with routes are listed while no proxy asks for the routes', async () => {
  const { w, work, apply } = await cluster()
  await apply('ann', { web: { ...web, route: 'shop.example' }, plain: web })
  const unserved = async (login?: string) =>
    (await work(login, 'GET_SERVICES')).get_services.without_proxy
  for (const ask of [
    () => w.request('meseta.work.routes', { type: 'GET_ROUTES' }),
    () => w.call({ type: 'GET_ROUTES', for_proxy: true }),
  ]) {
    await w.world.advance(40_000)
    await w.call({ type: 'GET_ROUTES', for_proxy: false })
    assert.equal([await unserved(), await unserved('bob')], [['red/web'], undefined])
    await ask()
    assert.is(await unserved(), undefined)
  }
  await w.stop()
})

test("a script that reads the routes counts as a proxy, but not for long beside Meseta's", async () => {
  const { w, work, apply } = await cluster()
  await apply('ann', { web: { ...web, route: 'shop.example' } })
  const unservedAfterReading = async () => {
    await work(undefined, 'GET_ROUTES')
    await w.world.advance(60_000)
    return (await work(undefined, 'GET_SERVICES')).get_services.without_proxy
  }
  assert.is(await unservedAfterReading(), undefined)
  await w.request('meseta.work.routes', {
    type: 'GET_ROUTES',
    proxy: { node: 'edge', unserved: [] },
  })
  assert.equal(await unservedAfterReading(), ['red/web'])
  await w.stop()
})

test('each route of a service leads to its port, and is claimed by itself', async () => {
  const { w, work, apply } = await cluster()
  const ports = { query: { protocol: 'udp' }, zone: 0, admin: 0 }
  const routes = [
    { kind: 'udp', listen: 53 },
    { kind: 'tcp', listen: 53 },
    { listen: 80, port: 'admin' },
  ]
  await apply('ann', { old: { ...web, count: 0, route: 80 } })
  const [{ warnings }] = (await apply('ann', { dns: { ...web, ports, routes } })).apply_work.changes
  assert.match(warnings.join(), /no traffic at port 80/)
  await work('ann', 'REMOVE_SERVICE', { name: 'old' })
  await w.reaches('red/dns', 'running')
  const [{ ports: own }] = await w.instances('red/dns')
  const [first] = (await work('ann', 'GET_ROUTES')).get_routes.routes
  assert.equal(
    [first, ...first.others].map(({ kind, listen, targets }) => [kind, listen, targets[0].port]),
    [
      ['udp', 53, own.query],
      ['tcp', 53, own.zone],
      ['http', 80, own.admin],
    ],
  )
  for (const [wrong, problem] of [
    [{ routes: [8080, { kind: 'tcp', listen: 8080 }] }, /two routes for port 8080/],
    [{ route: { kind: 'udp', listen: 54 } }, /needs a port with protocol = "udp"/],
    [{ route: { host: 'a.example', tls: true } }, /name of a secret/],
    [{ route: { path: '/a', tls: 'cert' } }, /needs hosts/],
  ] as const)
    assert.match((await apply('ann', { wrong: { ...web, ...wrong } })).error.message, problem)
  assert.is((await apply('bob', { dns: { ...web, routes: [81, 80] } })).error.code, 'DENIED')
  await w.stop()
})

test('Traefik gets the routes of its login, and never none for lack of a scheduler', async () => {
  const { w, apply } = await cluster()
  const credentials = ['ann', 'bob', 'ops'].map((principal) => ({ principal, secret: principal }))
  const gateway = await gatewayWorld(w, { http_credentials: JSON.stringify({ credentials }) })
  const poll = (login: string) => gateway.get('/traefik', { authorization: `Bearer ${login}` })
  await apply('ann', { web: { ...web, route: 'red.example' } })
  await apply('bob', { web: { ...web, route: 'blue.example' } })
  for (const name of ['red/web', 'blue/web']) await w.reaches(name, 'running')
  assert.is((await gateway.get('/traefik')).status, 401)
  assert.equal(Object.keys((await poll('ann')).body.http.services), ['red~web'])
  const { text, body } = await poll('ops')
  assert.equal(Object.keys(body.http.services), ['blue~web', 'red~web'])

  await w.crash('s1')
  assert.is((await poll('ops')).text, text)
  assert.equal(Object.keys((await poll('ann')).body.http.services), ['red~web'])
  assert.is((await poll('bob')).status, 503)
  await w.boot('s1')
  await w.until(async () => {
    assert.is((await poll('ops')).text, text)
    return (await poll('bob')).status === 200
  })
  assert.is((await poll('ops')).text, text)
  await w.stop()
})

test.run()
