/** What each kind of token reads at a gateway, in a whole cluster in memory. */
import Value from 'typebox/value'
import gatewayModule from '../../actors/gateway/index.ts'
import { checkExposure, GatewayOptions } from '../../actors/gateway/options.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('gateway: tokens')

const password = 'swordfish'
const env = { PASSWORD: password }
const credentials = [
  { principal: 'ops', secret: 'ops' },
  { principal: 'screen', secret: 'screen', read_only: true },
  { principal: 'prometheus', secret: 'prometheus', read_only: true, tags: ['metrics'] },
  { principal: 'traefik', secret: 'traefik', read_only: true, tags: ['routes'] },
  { principal: 'ann', secret: 'ann', tags: ['member'] },
]

const optionsWith = (given: object): GatewayOptions =>
  Value.Default(GatewayOptions, given) as GatewayOptions

async function cluster() {
  const w = await WorkWorld.start({
    agents: 1,
    agent: { executor_environment_variables: JSON.stringify({ FOR_ALL: password }) },
  })
  const { world } = w
  const ports = world.ports('g')
  const options = optionsWith({ http_credentials: JSON.stringify({ credentials }) })
  const children = gatewayModule.children(options, { ports, cluster: 'meseta', node: 'g' })
  await world.start('g', { children: await world.run(Promise.resolve(children)) })

  /** @param page a path, or a path and the type of a call */
  async function open(token: string, page: string): Promise<Response> {
    const [path, type] = page.split(' ')
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const call = type === undefined ? {} : { method: 'POST', body: JSON.stringify({ type }) }
    const request = new Request(`http://127.0.0.1:5050${path}`, { headers, ...call })
    return world.run(ports.http.fetch(request))
  }

  /** The function returns all that has arrived until then. */
  function follow({ body }: Response): () => Promise<string> {
    const chunks: Uint8Array[] = []
    const stop = new AbortController()
    const sink = new WritableStream<Uint8Array>({ write: (chunk) => void chunks.push(chunk) })
    body?.pipeTo(sink, { signal: stop.signal }).catch(() => undefined)
    return async () => {
      await world.advance(1000)
      stop.abort()
      return Buffer.concat(chunks).toString()
    }
  }

  const firstAgent = async () =>
    (await w.request('meseta.master.call', { type: 'GET_AGENTS' }))?.get_agents?.agents[0]
  await w.until(async () => (await open('ops', '/readyz')).ok && (await firstAgent()) !== undefined)
  return {
    w,
    open,
    follow,
    agent: `/agents/${(await firstAgent()).agent_info.id.value}`,
    async start(): Promise<void> {
      const db = { command: 'sleep infinity', env, health: { command: 'true' } }
      const web = {
        command: 'sleep infinity',
        sidecar: { log: { command: 'sleep infinity', env } },
      }
      await w.apply({ service: { db, web } })
      await w.until(async () => w.running().length >= 3)
    },
  }
}

test('a read-only token sees the names of variables, and their values on no page', async () => {
  const { w, open, follow, agent, start } = await cluster()
  await start()
  const calls = ['GET_STATE', 'GET_TASKS', 'GET_EXECUTORS', 'GET_FRAMEWORKS']
  const pages = [
    ...['/state', '/tasks', '/frameworks', `${agent}/state`, `${agent}/flags`, '/api/v1 SUBSCRIBE'],
    ...['/v2/apps', '/v2/apps/db', '/v2/apps/db/versions', '/v2/groups?embed=group.apps'],
    ...['/ui/live?at=/services/db', '/ui/live?at=/services/web'],
    ...calls.flatMap((type) => [`/api/v1 ${type}`, `${agent}/api/v1 ${type}`]),
  ]
  const revealing: string[] = []
  for (const page of pages) {
    const whole = await follow(await open('ops', page))()
    const answer = await open('screen', page)
    assert.is(answer.status, 200, page)
    const shown = await follow(answer)()
    assert.not.match(shown, password, page)
    assert.is(shown.includes('PASSWORD'), whole.includes('PASSWORD'), page)
    if (whole.includes(password)) revealing.push(page)
  }
  for (const page of [`${agent}/state`, `${agent}/flags`, `${agent}/api/v1 GET_TASKS`, '/v2/apps'])
    assert.ok(revealing.includes(page), page)
  await w.stop()
})

test('neither does it see them in events', async () => {
  const { w, open, follow, start } = await cluster()
  const streams = ['/api/v1 SUBSCRIBE', '/v2/events']
  const readers = []
  for (const page of streams) readers.push(follow(await open('screen', page)))
  await start()
  for (const read of readers) {
    const events = await read()
    assert.match(events, 'db')
    assert.not.match(events, password)
  }
  for (let id = 1; id <= 20; id++)
    assert.not.match(await follow(await open('screen', `/ui/event?id=${id}`))(), password)
  await w.stop()
})

test('a token for metrics or routes reads those, and nothing else', async () => {
  const { w, open, agent } = await cluster()
  const allowed = ['/metrics', '/metrics/snapshot', '/prometheus/targets', `${agent}/metrics`]
  for (const page of allowed) assert.is((await open('prometheus', page)).status, 200, page)
  const refused = [
    ...['/state', '/flags', '/v2/apps', '/traefik', '/ui/live', '/api/v1 GET_TASKS'],
    ...['/state', '/files/browse?path=/', '/containers'].map((path) => agent + path),
  ]
  for (const page of refused) assert.is((await open('prometheus', page)).status, 403, page)
  assert.is((await open('traefik', '/traefik')).status, 200)
  for (const page of ['/state', '/metrics'])
    assert.is((await open('traefik', page)).status, 403, page)
  await w.stop()
})

test("a member's token has no rights in a cluster without teams", async () => {
  const { w, open } = await cluster()
  for (const page of ['/state', '/v2/apps', '/ui/live', '/api/v1 GET_TASKS'])
    assert.is((await open('ann', page)).status, 403, page)
  await w.stop()
})

test('other hosts reach a gateway only with logins, or with --open', () => {
  const exposed = [
    { listen: '0.0.0.0:5050' },
    { listen: '[::]:5050' },
    { listen: '192.0.2.1:5050' },
    { agents: ['web1=192.0.2.1:5051'] },
  ]
  for (const given of exposed) {
    assert.throws(() => checkExposure(optionsWith(given)), /--http-credentials.*--open/)
    checkExposure(optionsWith({ ...given, open: true }))
    checkExposure(optionsWith({ ...given, http_credentials: 'http.json' }))
  }
  for (const listen of ['127.0.0.1:5050', '[::1]:5050', 'localhost:5050'])
    checkExposure(optionsWith({ listen }))
})

test("a gateway lends a new login of the cluster to its host's users only with --open", () => {
  assert.throws(() => checkExposure(optionsWith({}), ['restricted']), /every user and task/)
  checkExposure(optionsWith({ open: true }), ['restricted'])
})

test.run()
