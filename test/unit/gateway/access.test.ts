/** Which requests need a login, and which of them change something. */
import { callRefusal, requiredAccessLevel } from '../../../actors/gateway/access/index.ts'
import { authorizeEndpoint } from '../../../actors/gateway/access/viewers.ts'
import type { GatewayContext } from '../../../actors/gateway/context.ts'
import { routeOf } from '../../../actors/gateway/http/paths.ts'
import type { CallRefused } from '../../../actors/gateway/http/responses.ts'
import { parseAcls } from '../../../src/security/acl/index.ts'
import { HttpAccess, Logins } from '../../../src/security/http/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('gateway: access')

const request = (line: string, type = 'application/json') => {
  const [method = '', path = ''] = line.split(' ')
  const headers = { 'content-type': type, authorization: 'Bearer token' }
  return new Request(`http://localhost${path}`, { method, headers })
}

test('only paths that reveal nothing about the cluster need no login, however the path is written', () => {
  const rows: Record<string, string> = {
    'GET /': 'free',
    'GET /master/health': 'free',
    'GET /ui/app.js': 'free',
    'POST /agents/A1/api/v1/executor': 'free',
    'GET /ui/live': 'read',
    'GET /master//state.json': 'read',
    'GET /agents/A1/files/read': 'read',
    'GET /metrics': 'metrics',
    'GET /master/metrics/snapshot.json': 'metrics',
    'GET /agents/A1/metrics': 'metrics',
    'GET /prometheus/targets?port=metrics': 'metrics',
    'GET /agents/metrics/state': 'read',
    'GET /state/metrics': 'read',
    'POST /metrics': 'write',
    'POST /api/v1/scheduler': 'write',
    'POST /api/v1/scheduler/api/v1/executor': 'write',
    'POST /teardown': 'write',
    'POST /ui/work': 'write',
    'PUT /v2/apps': 'write',
    'POST /master/api/v1': 'call',
    'POST /agents/A1/api/v1': 'call',
    'POST /ui/sign-in': 'sign-in',
    'POST /ui/sign-out': 'sign-out',
  }
  for (const [line, wish] of Object.entries(rows))
    assert.is(requiredAccessLevel(request(line)), wish, line)
  assert.is(requiredAccessLevel(request('POST /agents/A1/api/v1', 'application/recordio')), 'write')
})

test('a read-only login may query, subscribe and read files, and nothing else', async () => {
  const access = new HttpAccess({
    clock: { monotonic: () => 0, now: () => 0 },
    random: { bytes: (length) => new Uint8Array(length) },
    load: async () => new Logins([{ principal: 'screen', secret: 'token', read_only: true }]),
    warn() {},
  })
  const asked = request('POST /api/v1')
  assert.is(await access.admit(asked, requiredAccessLevel(asked), ''), undefined)
  for (const type of ['GET_STATE', 'SUBSCRIBE', 'READ_FILE'])
    assert.is(callRefusal(asked, 'master.Call', { type }), undefined, type)
  for (const type of ['TEARDOWN', 'SET_LOGGING_LEVEL', 'LAUNCH_NESTED_CONTAINER', undefined])
    assert.is(callRefusal(asked, 'agent.Call', { type })?.status, 403, type)
  assert.is(callRefusal(asked, 'scheduler.Call', { type: 'SUBSCRIBE' })?.status, 403)
})

test('get_endpoints guards the endpoints that Mesos lists, including those of agents', () => {
  const rules = [
    { principals: { values: ['ops'] }, paths: { values: ['/containers'] } },
    { principals: { type: 'ANY' }, paths: { type: 'NONE' } },
  ]
  const acls = parseAcls({ get_endpoints: rules })
  assert.ok(acls.ok)
  const denied = (path: string, principal?: string) => {
    const context = { acls: acls.value, principal } as unknown as GatewayContext
    try {
      authorizeEndpoint(context, routeOf(path))
      return false
    } catch (error) {
      assert.is((error as CallRefused).code, 'DENIED')
      return true
    }
  }
  for (const path of ['/metrics', '/metrics/snapshot', '/agents/A1/monitor/statistics.json'])
    assert.ok(denied(path, 'ops'), path)
  for (const path of ['/agents/A1/containers', '/state', '/health'])
    assert.not.ok(denied(path, 'ops'), path)
  // Without logins, nobody has a principal.
  assert.not.ok(denied('/metrics'))
})

test.run()
