import { acceptsGzip } from '../../../actors/gateway/http/compression.ts'
import { jsonPieces, lazyMap } from '../../../actors/gateway/http/lazy-json.ts'
import { embeddingProblem, originProblem } from '../../../actors/gateway/http/origin-check.ts'
import { isKnownPath, requestRoute, routeOf } from '../../../actors/gateway/http/paths.ts'
import { jsonRecord, readRecords } from '../../../actors/gateway/http/recordio.ts'
import { ResponseStream } from '../../../actors/gateway/http/response-stream.ts'
import type { BadRequest } from '../../../actors/gateway/http/responses.ts'
import { operatorStatus, schedulerStatus } from '../../../actors/gateway/http/status-codes.ts'
import {
  addressNumber,
  masterInfo,
  mesosBuild,
  mesosVersion,
  operatorDocument,
} from '../../../actors/gateway/v1/documents.ts'
import { accepts, streamWire } from '../../../actors/gateway/v1/requests.ts'
import { fromUuid, toUuid } from '../../../actors/gateway/v1/stream-id.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('gateway, pure parts')

test('the longest known path wins, however it is written', () => {
  const rows: Record<string, [string, string]> = {
    '/master/api/v1': ['/api/v1', ''],
    '//api/v1/': ['/api/v1', ''],
    '/api/v1/anything': ['/api/v1', 'anything'],
    '/api/v1/scheduler': ['/api/v1/scheduler', ''],
    '/master/state.json': ['/state', ''],
    '/slaves/S1.json': ['/slaves', 'S1.json'],
    '/quota/eng/%64ev%2Fa/': ['/quota', 'eng/dev/a'],
    '/api/v10': ['/api/v10', ''],
    '/': ['/', ''],
  }
  for (const [pathname, [path, rest]] of Object.entries(rows)) {
    assert.equal(routeOf(pathname), { path, rest }, pathname)
    for (const end of ['', '?at=/state', '#/state?'])
      assert.equal(requestRoute({ url: `https://[::1]:5050${pathname}${end}` }), { path, rest })
  }
  assert.not.ok(isKnownPath('/api/v10'))
})

test('answers are compressed for clients that accept it', () => {
  const rows: Array<[string, boolean]> = [
    ['gzip', true],
    ['deflate, GZIP;q=0.5', true],
    ['gzip;q=0', false],
    ['br', false],
    ['', false],
  ]
  for (const [header, accepted] of rows) {
    assert.is(acceptsGzip(new Headers({ 'accept-encoding': header })), accepted, header)
  }
})

test('a document whose lists are written lazily is the same text', () => {
  const items = [{ a: 1 }, { b: lazyMap([2, 3], (n) => ({ n })) }]
  const text = [...jsonPieces({ x: 'ü', none: undefined, items: lazyMap(items, (each) => each) })]
  const whole = { x: 'ü', items: [{ a: 1 }, { b: [{ n: 2 }, { n: 3 }] }] }
  assert.is(text.join(''), JSON.stringify(whole))
  assert.is([...jsonPieces({ empty: lazyMap([], () => ({})) })].join(''), '{"empty":[]}')
})

test('the most specific entry of Accept decides', () => {
  const rows: Array<[string | null, boolean]> = [
    [null, true],
    ['*/*', true],
    ['application/*', true],
    ['text/html', false],
    ['application/json;q=0, */*', false],
    ['text/html, application/json;q=0.5', true],
  ]
  for (const [header, allowed] of rows) {
    assert.is(accepts(header, 'application/json'), allowed, String(header))
  }
})

test('a stream is labelled as its client asks, whatever else the client accepts', () => {
  const [json, protobuf, recordio] = ['json', 'x-protobuf', 'recordio'].map(
    (name) => `application/${name}`,
  ) as [string, string, string]
  const types = (headers: Record<string, string>) => {
    try {
      return Object.values(streamWire(new Headers(headers)).headers)
    } catch (error) {
      return (error as BadRequest).response.status
    }
  }
  assert.equal(types({}), [json])
  assert.equal(types({ accept: protobuf }), [protobuf])
  assert.equal(types({ accept: recordio }), [recordio, json])
  // Clients in Go name the type of the records in both headers.
  const both = { accept: `${protobuf}, ${recordio}`, 'message-accept': protobuf }
  assert.equal(types(both), [recordio, protobuf])
  assert.is(types({ accept: recordio, 'message-accept': 'text/html' }), 406)
  assert.is(types({ accept: 'text/html' }), 406)
})

test('hosts by address and localhost are served, other names and origins only if allowed', () => {
  const allowed = { hosts: ['gate.example'], origins: ['https://dash.example'] }
  const problem = (headers: Record<string, string>) => originProblem(new Headers(headers), allowed)
  for (const host of ['localhost:5050', '127.0.0.1', '[::1]:5050', 'GATE.example:80']) {
    assert.is(problem({ host }), undefined, host)
  }
  assert.is(problem({ host: 'localhost', origin: 'https://dash.example' }), undefined)
  assert.ok(problem({ host: 'evil.example' }))
  assert.ok(problem({ host: 'localhost.evil.example' }))
  assert.ok(problem({ host: 'localhost', origin: 'null' }))
})

test('a browser gets JSONP only for a page that is known to be of this host or allowed', () => {
  const allowed = { hosts: [], origins: ['https://dash.example'] }
  const isRefused = (given: Record<string, string>) => {
    const headers = new Headers({ host: '10.0.0.5:5050', 'user-agent': 'Mozilla/5.0', ...given })
    const url = 'http://10.0.0.5:5050/state?%6Asonp=show'
    return embeddingProblem({ url, headers }, allowed) !== undefined
  }
  for (const referer of ['http://10.0.0.5:8080/', 'https://dash.example/page'])
    assert.is(isRefused({ referer }), false, referer)
  for (const referer of ['http://10.0.0.5.example/', 'http://dash.example/', 'about:blank', ''])
    assert.is(isRefused({ referer }), true, referer)
  assert.is(isRefused({}), true)
  assert.is(isRefused({ 'sec-fetch-site': 'same-site' }), true)
  assert.is(isRefused({ 'sec-fetch-site': 'none' }), false)
  assert.is(isRefused({ 'user-agent': 'curl/8.0' }), false)
})

test('the length of a record counts bytes and characters correctly', () => {
  const record = new TextDecoder().decode(jsonRecord('{"name":"ö🧀","data":"AQ=="}'))
  assert.is(record, '43\n{"name":"\\u00f6\\ud83e\\uddc0","data":"AQ=="}')
})

test('the id of a stream survives its form as a UUID', () => {
  for (const id of ['1-1', `${2 ** 40}-${Number.MAX_SAFE_INTEGER}`, `1-${2n ** 60n - 1n}`]) {
    assert.match(toUuid(id), /^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/)
    assert.is(fromUuid(toUuid(id)), id)
  }
  assert.is(fromUuid('6ba7b810-9dad-41d1-80b4-00c04fd430c8'), undefined)
})

test('refusals have the HTTP statuses of Mesos', () => {
  assert.is(operatorStatus('NOT_FOUND', 'MARK_AGENT_GONE'), 404)
  assert.is(operatorStatus('NOT_FOUND', 'TEARDOWN'), 400)
  assert.is(operatorStatus('NO_RESPONDERS', 'GET_AGENTS'), 503)
  assert.is(schedulerStatus('OFFER_STALE', 'ACCEPT'), 202)
  assert.is(schedulerStatus('NOT_SUBSCRIBED', 'ACCEPT'), 403)
  assert.is(schedulerStatus('INVALID_FRAMEWORK', 'UPDATE_FRAMEWORK'), 400)
})

test('a client that does not read loses its stream, not single events', async () => {
  const output = new ResponseStream()
  const record = new Uint8Array(1024 * 1024)
  const written = Array.from({ length: 9 }, () => output.write(record))
  assert.equal([written.indexOf(false), written.length], [8, 9])
  const error = await output.body.getReader().read().catch(String)
  assert.match(error, 'does not read')
})

test('agents have the address and the form of their pid that Mesos gives them', () => {
  const agent_info = { hostname: 'web1', ip: '10.0.0.5' }
  const agent = { agent_info, pid: 'agent@x~1', version: '0.9.0' }
  const answer = { type: 'GET_AGENTS', get_agents: { agents: [agent] } }
  const master = { hostname: 'm', ip: '10.0.0.1', port: 5050 }
  assert.equal(operatorDocument(answer, master).get_agents, {
    agents: [
      {
        agent_info: { ...agent_info, port: 5051 },
        pid: 'slave(1)@10.0.0.5:5051',
        version: mesosVersion,
      },
    ],
  })
})

test('clients get the version of Mesos whose API this is', () => {
  const { version, git_tag } = mesosBuild({ version: '0.9.0' })
  assert.is(version, mesosVersion)
  assert.match(version, /^1\.\d+\.\d+$/)
  assert.is(git_tag, 'meseta-0.9.0')
  const answer = { type: 'GET_VERSION', get_version: { version_info: { version: '0.9.0' } } }
  const master = { hostname: 'm', ip: '10.0.0.1', port: 5050 }
  const shown = operatorDocument(answer, master)
  assert.equal(shown.get_version, { version_info: { version, git_tag } })
  assert.is(masterInfo({ id: 'm', version: '0.9.0' }, master).version, version)
})

test('an IP address is written as the number that Mesos uses', () => {
  assert.is(addressNumber('127.0.0.1'), 16_777_343)
  assert.is(addressNumber('::1'), 0)
})

test('records are read once complete, however they are split', async () => {
  const read = async (chunks: readonly string[], bytesMax = 100) => {
    const body = (async function* () {
      for (const chunk of chunks) yield Buffer.from(chunk)
    })()
    const found: string[] = []
    try {
      for await (const record of readRecords(body, bytesMax))
        found.push(String(Buffer.from(record)))
    } catch (error) {
      found.push((error as Error).message)
    }
    return found
  }
  assert.equal(await read(['3\nabc0\n', '1', '', '\n', 'x12\nhello', ' world!']), [
    'abc',
    '',
    'x',
    'hello world!',
  ])
  assert.match(String(await read(['3\nabc2\nx'])), /^abc,the last record is incomplete/)
  assert.match(String(await read(['-1\nabc'])), /^each record must begin with its length/)
  assert.match(String(await read(['1'.repeat(30)])), /^each record must begin with its length/)
  assert.match(String(await read(['101\n'])), /^a record has at most 100 bytes/)
})

test.run()
