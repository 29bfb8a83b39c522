/** Logins over HTTP, without a server. */
import { digestOf, Logins, parseCredentials } from '../../../src/security/http/credentials.ts'
import {
  type AccessLevel,
  HttpAccess,
  linkQuery,
  loginOf,
  writeRefusal,
} from '../../../src/security/http/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('logins over HTTP')

const credentials = [
  { principal: 'ops', secret: 'right' },
  { principal: 'screen', secret_sha256: digestOf('token'), read_only: true },
  { principal: 'a', secret: 'same' },
  { principal: 'b', secret: 'same' },
]

const key = 'k'.repeat(32)

function world(given: object[] = credentials) {
  let nowMs = 0
  let random = 0
  const warnings: string[] = []
  const self = {
    given,
    warnings,
    pass(ms: number) {
      nowMs += ms
    },
    access: new HttpAccess({
      clock: { monotonic: () => nowMs, now: () => nowMs },
      random: { bytes: (length) => Buffer.from(String(++random).padStart(length)) },
      async load() {
        const parsed = parseCredentials({ credentials: self.given })
        if (!parsed.ok) throw new Error(parsed.error)
        return new Logins(parsed.value)
      },
      warn: (message) => warnings.push(message),
    }),
    async ask(headers: Record<string, string>, wish: AccessLevel = 'read', path = '/state') {
      const request = new Request(`http://localhost:5050${path}`, {
        headers: { host: 'localhost:5050', ...headers },
      })
      const answer = await self.access.admit(request, wish, '10.0.0.1')
      return { status: answer?.status, answer, login: loginOf(request), request }
    },
    post(path: string, given: Record<string, string>, level: AccessLevel) {
      const headers = { host: 'localhost:5050', ...given }
      const request = new Request(`http://localhost:5050${path}`, { method: 'POST', headers })
      return self.access.admit(request, level, '10.0.0.1')
    },
    signIn(form: Record<string, string>, path = '/ui/sign-in', origin = 'http://localhost:5050') {
      const body = new URLSearchParams({ key, ...form }).toString()
      const headers = { host: 'localhost:5050', origin, 'content-length': String(body.length) }
      const request = new Request(`http://localhost:5050${path}`, { method: 'POST', headers, body })
      return self.access.admit(request, 'sign-in', '10.0.0.1') as Promise<Response>
    },
  }
  return self
}

const basic = (text: string) => ({ authorization: `Basic ${Buffer.from(text).toString('base64')}` })
const bearer = (token: string) => ({ authorization: `Bearer ${token}` })
const sessionOf = (answer: Response) => ({
  cookie: (answer.headers.get('set-cookie') ?? '').split(';')[0] ?? '',
  'meseta-session-key': key,
})

test('a name with its secret, or a token alone, is a login', async () => {
  const rows: Array<[Record<string, string>, string | undefined]> = [
    [basic('ops:right'), 'ops'],
    [bearer('right'), 'ops'],
    [bearer('token'), 'screen'],
    [basic('a:same'), 'a'],
    [basic('b:same'), 'b'],
    [bearer('same'), undefined],
    [{}, undefined],
    [basic('ops'), undefined],
    [{ authorization: 'Digest x' }, undefined],
  ]
  for (const [headers, principal] of rows) {
    const { status, login } = await world().ask(headers)
    assert.equal([status, login?.principal], [principal ? undefined : 401, principal])
  }
})

test("a refusal names the authentication schemes, and does not open the browser's own dialog on pages", async () => {
  const schemes = async (path: string) =>
    (await world().ask({}, 'read', path)).answer?.headers.get('www-authenticate')
  assert.is(await schemes('/state'), 'Bearer realm="meseta", Basic realm="meseta", charset="UTF-8"')
  assert.is(await schemes('/ui/live'), 'Bearer realm="meseta"')
})

test('after five wrong guesses a client waits, even with the right secret', async () => {
  const w = world()
  for (const name of ['ops', 'nobody', 'ops', 'nobody', 'ops'])
    assert.is((await w.ask(basic(`${name}:wrong`))).status, 401)
  assert.is((await w.ask(basic('ops:right'))).status, 429)
  w.pass(1000)
  assert.is((await w.ask(basic('ops:wrong'))).status, 401)
  assert.is((await w.ask(basic('ops:right'))).status, 429)
  w.pass(1000)
  assert.is((await w.ask(basic('ops:right'))).status, undefined)
})

test('a long token passes while others at its address guess', async () => {
  const secret = 't'.repeat(43)
  const w = world([{ principal: 'dan', secret }])
  for (let guesses = 0; guesses < 5; guesses++) await w.ask(bearer('r'.repeat(43)))
  assert.is((await w.ask(bearer('r'.repeat(43)))).status, 429)
  assert.is((await w.ask(bearer(secret))).status, undefined)
})

test('a read-only login is refused everything else with the reason', async () => {
  const w = world()
  const { status, answer } = await w.ask(bearer('token'), 'write')
  assert.is(status, 403)
  assert.match(await answer!.text(), 'screen has read-only access.')
  const { status: later, request } = await w.ask(bearer('token'), 'call')
  assert.equal([later, writeRefusal(request)?.status], [undefined, 403])
})

test('signing in gives a cookie that scripts and other sites cannot use; signing out ends it', async () => {
  const w = world()
  assert.is((await w.signIn({ principal: 'ops', secret: 'wrong' })).status, 403)
  const answer = await w.signIn({ principal: 'ops', secret: 'right' })
  assert.equal([answer.status, answer.headers.get('location')], [303, '../'])
  const [cookie = '', ...marks] = (answer.headers.get('set-cookie') ?? '').split('; ')
  assert.equal(marks, ['Path=/', 'Max-Age=43200', 'HttpOnly', 'SameSite=Strict'])
  const session = sessionOf(answer)
  assert.is((await w.ask({ ...session, cookie: `x=1; ${cookie}` })).login?.principal, 'ops')
  assert.is((await w.post('/ui/sign-out', session, 'sign-out'))?.status, 303)
  assert.is((await w.ask(session)).status, 401)
})

test('spaces around a pasted secret are ignored, unless they belong to it', async () => {
  const w = world([...credentials, { principal: 'spaced', secret: 'right ' }])
  for (const [secret, principal] of [
    [' token\n', 'screen'],
    ['right ', 'spaced'],
  ] as const) {
    assert.is((await w.ask(sessionOf(await w.signIn({ secret })))).login?.principal, principal)
  }
})

test('neither half of a session is a login, nor are the halves of two', async () => {
  const w = world()
  const { cookie, ...keyOnly } = sessionOf(await w.signIn({ secret: 'right' }))
  const other = sessionOf(await w.signIn({ secret: 'token', key: 'o'.repeat(32) })).cookie
  for (const half of [{ cookie }, keyOnly, { ...keyOnly, cookie: other }])
    assert.is((await w.ask(half)).status, 401)
  await w.post('/ui/sign-out', { cookie }, 'sign-out')
  assert.is((await w.ask({ ...keyOnly, cookie: `${other}; ${cookie}` })).login?.principal, 'ops')
})

test('a session whose key could be guessed is of no use', async () => {
  const w = world()
  for (const key of ['', 'short']) {
    const { cookie } = sessionOf(await w.signIn({ secret: 'right', key }))
    assert.is((await w.ask({ cookie, 'meseta-session-key': key })).status, 401)
  }
})

test('a link reads one address, with the cookie of its session only', async () => {
  const w = world()
  const session = sessionOf(await w.signIn({ secret: 'right' }))
  const { cookie } = session
  const other = sessionOf(await w.signIn({ secret: 'right', key: 'o'.repeat(32) })).cookie
  const { request } = await w.ask(session, 'read', '/ui/files')
  const query = linkQuery(request, 'download', new URLSearchParams({ path: "/a b/ü's&" }))
  const link = `/ui/download?${query}`
  assert.is((await w.ask({ cookie }, 'read', link)).login?.principal, 'ops')
  for (const path of [`/state?${query}`, link.replace('a+b', 'c'), `${link}&path=/c`])
    assert.is((await w.ask({ cookie }, 'read', path)).status, 401, path)
  for (const headers of [{}, { cookie: other }])
    assert.is((await w.ask(headers, 'read', link)).status, 401)
  assert.is((await w.post(link, { cookie }, 'write'))?.status, 401)
})

test('whoever signs in too often ends only their own sessions', async () => {
  const w = world()
  const ops = sessionOf(await w.signIn({ secret: 'right' }))
  const first = sessionOf(await w.signIn({ secret: 'token' }))
  for (let count = 2; count <= 10_000; count++) await w.signIn({ secret: 'token' })
  assert.equal([(await w.ask(ops)).status, (await w.ask(first)).status], [undefined, 401])
})

test('behind a TLS proxy the cookie is sent over TLS only', async () => {
  const answer = await world().signIn({ secret: 'right' }, '/ui/sign-in', 'https://gate.example')
  assert.match(answer.headers.get('set-cookie') ?? '', /; Secure$/)
})

test('a new secret ends the sessions of a login within a second', async () => {
  const w = world()
  const session = sessionOf(await w.signIn({ secret: 'right' }))
  w.given = [{ principal: 'ops', secret: 'new' }]
  w.pass(1000)
  assert.is((await w.ask(session)).status, 401)
})

test('logins outlast a broken file by seconds, and work again when it is mended', async () => {
  const w = world()
  const session = sessionOf(await w.signIn({ secret: 'right' }))
  const { request } = await w.ask(session)
  w.given = [{ principal: 'ops' }]
  w.pass(2000)
  assert.is((await w.ask(session)).login?.principal, 'ops')
  w.pass(1000)
  assert.is((await w.ask(session)).status, 503)
  assert.is((await w.signIn({ secret: 'right' })).status, 503)
  assert.not.ok(await w.access.stillAdmits(request))
  assert.equal(w.warnings, ['could not read the logins; all are refused until that works again'])
  w.given = credentials
  w.pass(1000)
  assert.is((await w.ask(session)).login?.principal, 'ops')
})

test('an open request loses its login when that is removed, replaced or made read-only', async () => {
  const rows: Array<[object[], boolean]> = [
    [[{ principal: 'ops', secret: 'right' }], true],
    [[], false],
    [[{ principal: 'ops', secret: 'new' }], false],
    [[{ principal: 'ops', secret: 'right', read_only: true }], false],
  ]
  for (const [given, stays] of rows) {
    const w = world()
    const { request } = await w.ask(bearer('right'))
    w.given = given
    w.pass(1000)
    assert.is(await w.access.stillAdmits(request), stays, JSON.stringify(given))
  }
})

test('a login that expires takes its sessions and open requests with it', async () => {
  const w = world([{ principal: 'ops', secret: 'right', expires: new Date(60_000).toISOString() }])
  const session = sessionOf(await w.signIn({ secret: 'right' }))
  const { request } = await w.ask(bearer('right'))
  w.pass(60_000)
  for (const headers of [session, bearer('right')]) assert.is((await w.ask(headers)).status, 401)
  assert.not.ok(await w.access.stillAdmits(request))
})

test('a session ends after twelve hours', async () => {
  const w = world()
  const session = sessionOf(await w.signIn({ secret: 'right' }))
  const { request } = await w.ask(session)
  w.pass(12 * 3600 * 1000)
  assert.not.ok(await w.access.stillAdmits(request))
  assert.is((await w.ask(session)).status, 401)
})

test('errors in the document are named without its secrets', () => {
  const rows: Array<[object, string]> = [
    [[{ principal: 'a' }], 'credentials.0: must have either secret or secret_sha256'],
    [[credentials[0]!, credentials[0]!], 'credentials.1.principal: duplicate principal "ops"'],
  ]
  for (const [given, problem] of rows)
    assert.equal(parseCredentials({ credentials: given }), { ok: false, error: problem })
  const colon = parseCredentials({ credentials: [{ principal: 'a:b', secret: 'hidden' }] })
  assert.match(colon.ok ? '' : colon.error, /^credentials\.0\.principal: /)
})

test.run()
