/** The tests of ports, and of how access to them ends. They share one cluster. */
import { execFileSync, spawnSync } from 'node:child_process'
import { text } from 'node:stream/consumers'
import { publicPaths } from '../../../actors/gateway/access/index.ts'
import { serverPaths } from '../../../protocol/hosts/servers.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { readCertificate } from '../../../src/proxy/certificate.ts'
import { Recipient } from '../../../src/security/secrets/envelope.ts'
import { workCallRows } from '../access-table.ts'
import { assertRows, assertRowsOfGateway } from '../declared-routes.ts'
import { assert, type Suite, suite } from '../suite.ts'
import { until } from '../wait.ts'
import { type Answer, Cluster, patiently, pemOf } from './cluster.ts'
import { closeConnections, dial, send } from './connections.ts'
import { gatewayPorts, gatewayRoutes, inSession, newLogin } from './gateways.ts'
import { otherPorts } from './others.ts'
import { clientPort, joinPort, routePort } from './servers.ts'
import { bearer, post, Streams } from './streams.ts'
import { wrongOutcomes } from './table.ts'

const ports = [...otherPorts, ...gatewayPorts, clientPort, routePort, joinPort]
const slow = { timeoutMs: 300_000 }

export function runTests(): void {
  const test = suite('ports')
  const cluster = new Cluster()
  test.before(() => cluster.start())
  test.after.each(closeConnections)
  test.after(() => cluster.stop())
  testEndsOfLogins(test, cluster)
  testExecutors(test, cluster)
  testProxyLogin(test, cluster)
  for (const port of ports) {
    test(`${port.name} admits only whom it should`, slow, async () => {
      assert.is((await wrongOutcomes(port, cluster)).join('\n'), '')
    })
  }
  testRows(test)
  test.run()
}

function listeningSockets(): string[] {
  const lines = execFileSync('ss', ['-Hlntuxw'], { encoding: 'utf8' }).trim().split('\n')
  return lines.map((line) => {
    const [kind = '', , , , address] = line.split(/\s+/)
    return `${kind.startsWith('u_') ? 'unix' : kind} ${address}`
  })
}

function testRows(test: Suite): void {
  test('every listening socket has a row, and every row has its sockets', () => {
    const found = listeningSockets()
    const rows = ports.flatMap(({ sockets }) => sockets)
    assert.equal(
      found.filter((socket) => !rows.some((row) => row.test(socket))),
      [],
    )
    assert.equal(
      rows.filter((row) => !found.some((socket) => row.test(socket))),
      [],
    )
  })

  test('every route that the product declares has a row', () => {
    const pathsOf = (routes: string[]) => routes.map((route) => route.split(' ')[1] ?? '')
    assertRows(
      'paths of servers',
      Object.values(serverPaths),
      pathsOf(Object.keys(joinPort.routes)),
    )
    assertRowsOfGateway()
    const free = Object.keys(gatewayRoutes).filter((route) => gatewayRoutes[route] === 'free')
    assertRows('public paths', publicPaths, pathsOf(free))
  })
}

function testEndsOfLogins(test: Suite, cluster: Cluster): void {
  const inTime = { timeoutMs: 5000 }
  const endOf = (streams: Streams) =>
    until(() => streams.open.length === 0, { what: 'the streams', ...inTime }).catch(() =>
      assert.equal(streams.open, []),
    )
  const streamsOf = async (name: string) =>
    new Streams(bearer((await newLogin(cluster, name)).token))
  const events = ['operator', 'events', 'page', 'upload']

  test(
    'revoking a token ends all its streams and commands within 5 s, and no others',
    slow,
    async () => {
      const command = `sleep ${100_000_000 + process.pid}`
      const commands = () => Number(spawnSync('pgrep', ['-cxf', command]).stdout)
      const others = await (await streamsOf('amy')).openEvents()
      const streams = await (await streamsOf('bob')).openAll(cluster, command)
      await until(() => commands() === 2, { what: 'the session and the terminal' })
      assert.equal(streams.open, ['scheduler', 'output', 'session', 'input', ...events])
      await cluster.manage('security token bob --revoke')
      await Promise.all([
        endOf(streams),
        until(() => commands() === 0, { what: 'the end of the commands', ...inTime }),
      ])
      assert.is(await streams.downloadEnds(), 'cut')
      assert.equal(others.open, events)
    },
  )

  test('signing out ends the streams of that session only', slow, async () => {
    const { token, cookies } = await newLogin(cluster, 'cat')
    const headers = inSession(cookies.get(5050))
    const ofSession = new Streams(headers)
    const ofToken = new Streams(bearer(token))
    await Promise.all([ofSession.openEvents(), ofToken.openEvents()])
    await send(await dial('127.0.0.1', 5050), 'POST /ui/sign-out', { headers })
    await endOf(ofSession)
    assert.equal(ofToken.open, events)
  })

  test('joining or leaving a team ends the streams of that login only', slow, async () => {
    for (const name of ['dan', 'fay']) await cluster.call('ADD_MEMBER', { team: 'lab', name })
    const all = []
    for (const name of ['dan', 'fay', 'gus', 'hal'])
      all.push(await (await streamsOf(name)).openEvents())
    const [leaving, staying, joining, operator] = all as [Streams, Streams, Streams, Streams]
    await cluster.call('REMOVE_MEMBER', { team: 'lab', name: 'dan' })
    await cluster.call('ADD_MEMBER', { team: 'lab', name: 'gus' })
    await Promise.all([endOf(leaving), endOf(joining)])
    assert.equal([staying.open, operator.open], [events, events])
  })
}

function testExecutors(test: Suite, cluster: Cluster): void {
  test('only a login that could have launched an executor speaks for it', slow, async () => {
    const operator = bearer(cluster.token)
    const framework_id = { value: 'batch' }
    const subscribe = { framework_info: { id: framework_id, name: 'batch', user: 'root' } }
    const scheduler = '/api/v1/scheduler'
    const stream = await post(operator, scheduler, { type: 'SUBSCRIBE', framework_id, subscribe })
    let events = ''
    stream.on('data', (data) => (events += data))
    const offered = () => events.split(/\d+\n/).find((record) => record.includes('"OFFERS"'))
    const record = await until(offered, { what: 'an offer', ...patiently })
    const [{ id, agent_id }] = JSON.parse(record).offers.offers
    const executor_id = { value: 'worker' }
    const resources = ['cpus:0.1', 'mem:32'].map((each) => {
      const [name, value] = each.split(':')
      return { name, type: 'SCALAR', scalar: { value: Number(value) } }
    })
    const executor = { executor_id, command: { value: 'exec sleep 600' } }
    const task = { name: 'work', task_id: { value: 'work' }, agent_id, resources, executor }
    const accept = {
      offer_ids: [id],
      operations: [{ type: 'LAUNCH', launch: { task_infos: [task] } }],
    }
    const streamId = { 'mesos-stream-id': stream.headers['mesos-stream-id'] }
    await post(operator, scheduler, { type: 'ACCEPT', framework_id, accept }, streamId)

    const call = { type: 'SUBSCRIBE', framework_id, executor_id }
    const message = { ...call, type: 'MESSAGE', message: { data: 'aGk=' } }
    const statusOf = async (login: object, sent: object = call) =>
      (await post(login, `/agents/${agent_id.value}/api/v1/executor`, sent)).statusCode
    await until(async () => (await statusOf(operator)) === 200, { what: 'the executor' })
    await cluster.call('ADD_MEMBER', { team: 'lab', name: 'ida' })
    const member = bearer((await newLogin(cluster, 'ida')).token)
    for (const sent of [call, message])
      assert.equal([await statusOf({}, sent), await statusOf(member, sent)], [401, 400])
    assert.is(await statusOf(operator, message), 202)
    await cluster.call('TEARDOWN', { framework_id })
  })

  test('a member gets metrics by none of their routes, and the state by all', slow, async () => {
    await cluster.call('ADD_MEMBER', { team: 'lab', name: 'joe' })
    const headers = bearer((await newLogin(cluster, 'joe')).token)
    const hurried = { type: 'GET_METRICS', get_metrics: { timeout: { nanoseconds: 0 } } }
    for (const node of ['', `/agents/${cluster.target.agent}`]) {
      const rows = { '/metrics': 403, '/metrics/snapshot': 403, '/state': 200 }
      for (const [path, status] of Object.entries(rows)) {
        const answer = await send(await dial('127.0.0.1', 5050), `GET ${node}${path}`, { headers })
        assert.is(answer.statusCode, status, `${node}${path}: ${await text(answer)}`)
      }
      assert.is((await post(headers, `${node}/api/v1`, hurried)).statusCode, 403)
    }
  })
}

function testProxyLogin(test: Suite, cluster: Cluster): void {
  const { workRoutes } = subjects('meseta')
  const ask = (type: string, fields?: object) => cluster.request(workRoutes, type, fields, 'edge')
  const codeOf = (answer: Promise<Answer>) =>
    answer.then(
      () => 'answered',
      ({ code }) => code,
    )

  test("the scheduler answers none of a proxy's calls but those for routes", slow, async () => {
    for (const [type, [, , fields]] of Object.entries(workCallRows)) {
      const right = type === 'GET_ROUTES' ? 'answered' : 'DENIED'
      assert.is(await codeOf(ask(type, fields?.(cluster.target))), right, type)
    }
  })

  test('a proxy gets only the certificates that routes name', slow, async () => {
    const unused = cluster.otherAuthority.issue('DNS:unused.example.com')
    await cluster.setSecret('unused', pemOf(unused))
    const public_key = Buffer.from(new Recipient().publicKey).toString('base64')
    const outcomes = [cluster.site, unused].map((files) => {
      const read = readCertificate(Buffer.from(pemOf(files)))
      return codeOf(ask('GET_CERTIFICATE', { sha256: read.ok && read.value.sha256, public_key }))
    })
    assert.equal(await Promise.all(outcomes), ['answered', 'NOT_FOUND'])
  })
}
