/** Who may connect to whom, from the documents and Compose files that people write. */
import { describeAccess } from '../../../src/health/service-access.ts'
import { mayConnect, type Peer } from '../../../src/resources/network-policy.ts'
import { policyOf, policyPortsOf } from '../../../src/workloads/network-policy.ts'
import { service } from '../../../src/workloads/spec.ts'
import { clusterWith, convert } from '../../support/compose.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('network access')

const read = (reachable_from: unknown) => service.read({ command: 'x', reachable_from })

test('reachable_from is a list, "all", or what a command line can say', () => {
  for (const [given, value] of [
    [
      ['lab', 'shop/blog', 'lab'],
      ['lab', 'shop/blog'],
    ],
    ['lab, shop/blog', ['lab', 'shop/blog']],
    ['lab', ['lab']],
    ['all', 'all'],
    [['all'], 'all'],
    [[], []],
    ['none', []],
  ]) {
    assert.equal(read(given).value.reachable_from, value)
    assert.equal(read(value).value.reachable_from, value)
  }
})

test('a wrong reachable_from says what to write', () => {
  for (const [given, problem] of [
    [true, /must be "all", or a list of teams and projects/],
    ['', /must be "all", or a list/],
    ['*', /write "all"/],
    [['lab/*'], /lab includes its projects/],
    [['10.0.0.0/8'], /is an address: name a team or a project/],
    [['team lab'], /as in lab or shop\/blog/],
    [['all', 'lab'], /either "all" or the list/],
  ])
    assert.match(read(given).error[0].problem, problem)
})

/** The only service of a project in this role. The first part of a longer role is its team. */
async function container(role: string, keys = '', top = '') {
  const [name, team] = role.split('/').reverse()
  const { work, errors } = await convert(
    `name: ${name}\n${top}\nservices: { app: { image: a, ${keys} } }`,
  )
  assert.equal(errors, [])
  const document = service.read(work[0].document).value
  return { role, team, document, ...policyOf(document, document, team !== undefined) }
}

const taskOf = (team: string): Peer => ({ role: team, team })
const operator: Peer = { role: '*' }
const joining = (role: string, network: string) =>
  container(role, 'networks: [n]', `networks: { n: ${network} }`)

test("a team's service is closed only to the other teams that it does not list", async () => {
  const db: Peer = { role: 'shop/eu', team: 'shop', reachable_from: ['lab', 'ads/blog'] }
  const admitted = [taskOf('shop'), taskOf('lab'), operator]
  for (const role of ['shop/site', 'lab/site', 'ads/blog', 'site'])
    admitted.push(await container(role))
  for (const sender of admitted) assert.ok(mayConnect(sender, db), sender.role)
  for (const sender of [taskOf('ads'), taskOf('laboratory'), await container('ads/site')])
    assert.not.ok(mayConnect(sender, db), sender.role)
  assert.ok(mayConnect(taskOf('ads'), { ...db, open: true }))
})

test('a project is closed to other projects, also to one of its name in another role', async () => {
  const shop = await container('shop')
  for (const role of ['blog', 'lab/shop'])
    assert.not.ok(mayConnect(await container(role), shop), role)
  const onHost = await container('blog', 'network_mode: host')
  for (const sender of [shop, operator, onHost]) assert.ok(mayConnect(sender, shop), sender.role)
})

test('projects reach each other through a network that Docker would share, but not across teams', async () => {
  const external = '{ external: true, name: front }'
  for (const [one, other] of [
    [await joining('shop', external), await joining('blog', external)],
    [await joining('shop', '{ name: front }'), await joining('blog', external)],
    [await joining('shop', '{ name: n }'), await joining('blog', '{ external: true }')],
    [await container('shop'), await joining('blog', '{ external: { name: shop_default } }')],
    [await joining('shop', '{}'), await joining('blog', '{ external: true, name: shop_n }')],
  ])
    assert.ok(mayConnect(one, other) && mayConnect(other, one))
  for (const [one, other] of [
    [await joining('shop', '{}'), await joining('blog', '{}')],
    [await container('shop'), await joining('blog', external)],
    [await joining('lab/shop', external), await joining('ads/blog', external)],
  ])
    assert.not.ok(mayConnect(one, other) || mayConnect(other, one))
})

test('a container is internal only if all its networks are', async () => {
  const top = 'networks: { back: { internal: true }, front: }'
  assert.is((await container('shop', 'networks: [back]', top)).project.internal, true)
  assert.is((await container('shop', 'networks: [back, front]', top)).project.internal, undefined)
  const everything = 'networks: { default: { internal: true } }'
  assert.is((await container('shop', '', everything)).project.internal, true)
})

test('a published port is open to other projects, unless it is published on loopback', async () => {
  const keys = 'ports: ["8080:80", "81", "127.0.0.1:8082:82"], expose: [83]'
  const web = await container('lab/shop', keys)
  const taken = { tcp80: 31_000, tcp81: 31_001, tcp82: 31_002, tcp83: 31_003 }
  const ports = policyPortsOf(web.document, web.document, taken)
  const reached = (sender: Peer) =>
    ports.flatMap((port) => (mayConnect(sender, web, port.published) ? port.container_port : []))
  assert.equal(reached(await container('lab/blog')), [80, 81])
  assert.equal(reached(await container('ads/blog')), [])
})

test('who may connect includes those who reach only a published port or a route', async () => {
  const { document, project } = await container('shop', 'ports: ["8080:80", "81"], expose: [83]')
  assert.is(
    describeAccess('shop/app', document, { policy: { project }, refused: [] }),
    'project shop; also tasks outside projects, and projects with the external network shop_default; all projects at port 81; all tasks at port 80, through a proxy',
  )
  const web = service.read({ command: 'x', ports: ['http'], route: 'shop.example' }).value
  assert.is(
    describeAccess('shop/web', web, { team: 'shop', policy: {}, refused: [] }),
    'team shop, tasks outside teams; all tasks at port http, through a proxy',
  )
})

test('the top of a Compose file opens each service that does not decide itself', async () => {
  const top = 'x-meseta: { reachable_from: [blog] }'
  const blog = await container('blog')
  assert.ok(mayConnect(blog, await container('shop', '', top)))
  assert.not.ok(mayConnect(blog, await container('shop', 'x-meseta: { reachable_from: [] }', top)))
  const { errors } = await convert(
    'x-meseta: { reachable_from: "*" }\nservices: { a: { image: a } }',
  )
  assert.equal(errors.length, 1)
  assert.match(errors[0], /reachable_from .*write "all"/)
})

test('a job that was stored without its networks does not run again for them', async () => {
  const file = `networks: { back: }
services: { setup: { image: a, networks: [back], deploy: { mode: replicated-job } } }`
  const [job] = (await convert(file)).work
  const { project_networks, ...former } = job.document
  assert.equal(project_networks, { own: ['back'] })
  const cluster = clusterWith([{ ...job, document: former }])
  assert.equal((await convert(file, {}, { cluster })).work[0].asBefore, former)
})

test.run()
