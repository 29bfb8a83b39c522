/** The authority that servers share, and the tokens with which hosts join. */

import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { tokenIn } from '../../../src/adapters/nats/user-token.ts'
import { checkKeys } from '../../../src/host/doctor/servers.ts'
import { Host } from '../../../src/host/files/host.ts'
import { claimsOf } from '../../../src/security/broker/tokens.ts'
import { withLogin } from '../../../src/security/broker/unlisted.ts'
import {
  newJoinToken,
  parseJoinToken,
  pinOf,
  refusalOf,
} from '../../../src/security/servers/join-tokens.ts'
import { dismissProxy, issueProxy, proxyBeside } from '../../../src/security/servers/proxies.ts'
import { pinsOf, replaceShared } from '../../../src/security/servers/replacement.ts'
import { restoreShared } from '../../../src/security/servers/restore.ts'
import {
  addServer,
  agentLoginFile,
  certificateOf,
  createShared,
  type Draft,
  hasKeysOf,
  parseShared,
  removeServer,
  revise,
  type SharedAuthority,
} from '../../../src/security/servers/shared-authority.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('shared authority')
const scratch = temporaryDirectory('shared')
const now = new Date()
const later = (ms: number) => new Date(now.getTime() + ms)
const place = (name: string, address: string) => ({ name, address, port: 4322 })
const after = (shared: SharedAuthority, edit: (draft: Draft) => unknown) =>
  revise(shared, scratch, edit).shared
const revokedIn = ({ files }: SharedAuthority) =>
  JSON.parse(files['authority.json']!).issued.flatMap(
    ({ name, revoked }: Record<string, string>) => (revoked ? [name] : []),
  )

const first = after(createShared('c', scratch, now), (draft) =>
  addServer(draft, place('a', '10.0.0.1'), now),
)

function tokenOf(text: string) {
  const parsed = parseJoinToken(text)
  if (!parsed.ok) throw new Error(parsed.error)
  return parsed.value
}

test('a token works until it expires or is revoked, and only with its secret and role', () => {
  const { text, record } = newJoinToken('agent', certificateOf(first), 1000, now)
  const token = tokenOf(`${text.slice(0, 50)}\r\n  ${text.slice(50)}`)
  assert.is(refusalOf(token, [record], later(999)), undefined)
  assert.match(refusalOf(token, [record], later(1000))!, /expired/)
  assert.match(refusalOf(token, [{ ...record, revoked: record.created }], now)!, /revoked/)
  for (const changed of [{ secret: '0'.repeat(32) }, { role: 'server' as const }])
    assert.match(refusalOf({ ...token, ...changed }, [record], now)!, /does not know/)
  assert.not.ok(JSON.stringify(record).includes(token.secret))
  assert.not.ok(parseJoinToken(text.slice(0, -1)).ok)
})

test("the document has the latest login of a server's agent, and that of no other agent", () => {
  const joined = after(first, ({ authority }) => {
    for (const name of ['agent-a', 'agent-b']) authority.issue({ role: 'agent', name }, now)
  })
  const { shared, credentials } = revise(joined, scratch, ({ authority }) =>
    authority.rotate('agent', now),
  )
  const file = agentLoginFile(first.servers[0]!)
  assert.is(shared.files[file], credentials['agent-a'])
  assert.is.not(shared.files[file], joined.files[file])
  assert.not.ok('credentials/agent-b.creds' in shared.files)
  assert.equal(revise(shared, scratch, () => {}).credentials, {})
})

const replacing = { cluster: 'c', hasAgent: () => false, joinTokens: () => [] }

test('new keys share nothing with the old ones but the list of servers', () => {
  const old = after(first, (draft) => {
    draft.authority.issue({ role: 'admin', name: 'planted' }, now)
    draft.join_tokens = [newJoinToken('server', certificateOf(first), undefined, now).record]
    draft.keys_made_by = undefined
  })
  const next = replaceShared(old, replacing, scratch, now)
  const secrets = old.files['authority.json']?.match(/[A-Z2-7]{56,}/g) ?? []
  assert.ok(secrets.length > 100)
  assert.equal(
    secrets.filter((key) => JSON.stringify(next).includes(key)),
    [],
  )
  assert.not.match(JSON.stringify(next), 'planted')
  assert.equal([next.servers, next.join_tokens], [old.servers, []])
  assert.equal(pinsOf(next).slice(1), pinsOf(old))
  assert.type(next.keys_made_by, 'string')

  const forged = { ...old, files: { ...old.files, 'ca.pem': certificateOf(next) } }
  assert.ok(hasKeysOf(next, JSON.stringify(after(next, () => {}))))
  assert.not.ok(hasKeysOf(next, JSON.stringify(forged)))
})

test('a damaged file of a host is named, with its repair', () => {
  const host = new Host(temporaryDirectory('host'), {})
  host.saveShared(first)
  for (const [part, file, repair] of [
    ['shared', 'server/security/shared.json', '--replace'],
    ['server', 'server/server.json', 'run "rm '],
    ['list', 'servers.json', 'run "rm '],
  ]) {
    writeFileSync(host.path(file), '{')
    assert.throws(
      () => host[part],
      ({ message, advice }) => message.includes(file) && advice.includes(repair),
    )
  }
})

test('doctor warns of exposed keys until they are replaced, also after a restore', () => {
  const host = new Host(temporaryDirectory('host'), {})
  const warnings = (shared: SharedAuthority) => {
    host.saveShared(shared)
    return [...checkKeys(host, { withOtherKeys: [] })].map(({ check }) => check)
  }
  const { keys_made_by: _, ...old } = first
  assert.equal(warnings(first), [])
  assert.equal(warnings(old), ['exposed-keys'])
  assert.equal(warnings(restoreShared(old, scratch, now)), ['exposed-keys'])
  assert.equal(warnings(replaceShared(old, replacing, scratch, now)), ['replaced-keys'])
})

test('a forged document chooses neither the paths of files nor the settings of brokers', () => {
  const files = { ...first.files, '../../x': '', 'credentials/../next.json': '' }
  assert.equal(parseShared(JSON.stringify({ ...first, files })).files, first.files)
  const servers = [{ ...first.servers[0]!, address: 'a" ] }\nno_auth_user: "x' }]
  assert.throws(() => replaceShared({ ...first, servers }, replacing, scratch, now), /tampered/)
})

test('the pin of a token survives the renewal of the certificate', () => {
  const renewed = after(first, ({ authority }) => authority.renew(now))
  assert.is.not(certificateOf(renewed), certificateOf(first))
  assert.is(pinOf(certificateOf(renewed)), pinOf(certificateOf(first)))
})

test('certificates are valid on a host whose clock is hours behind', () => {
  const { validFrom } = new X509Certificate(certificateOf(first))
  assert.ok(new Date(validFrom) < later(-12 * 3_600_000))
})

test('two servers have neither the same name nor the same address', () => {
  for (const wanted of [place('a', '10.0.0.2'), place('b', '10.0.0.1')])
    assert.throws(() => after(first, (draft) => addServer(draft, wanted, now)), /--replace a/)
})

test('the successor of a server gets another id, and the old logins are revoked', () => {
  const next = after(first, (draft) => {
    removeServer(draft, 'a', now)
    addServer(draft, place('a', '10.0.0.1'), now)
  })
  assert.equal(next.servers, [{ ...place('a', '10.0.0.1'), id: 'a-2' }])
  assert.equal(revokedIn(next), ['admin-a', 'master-a', 'scheduler-a', 'gateway-a'])
  assert.not.ok('credentials/master-a.creds' in next.files)
  assert.is(next.version, first.version + 1)
})

test("a removed server keeps its proxy's login only if it goes on as an agent", () => {
  const keepsProxy = (roles, isLost) => {
    const next = after(first, (draft) => {
      for (const role of roles) draft.authority.issue({ role, name: `${role}-a` }, now)
      dismissProxy(draft, 'a', isLost, now)
    })
    return !revokedIn(next).includes('proxy-a')
  }
  assert.ok(keepsProxy(['proxy', 'agent'], false))
  assert.not.ok(keepsProxy(['proxy', 'agent'], true))
  assert.not.ok(keepsProxy(['proxy'], false))
})

test("a host's proxy is known by its record, also after a rotation, and never by its name", () => {
  after(first, (draft) => {
    for (const host of ['a', 'b']) issueProxy(draft, host, now)
    draft.authority.issue({ role: 'proxy', name: 'proxy-c' }, now)
    draft.authority.rotate('proxy', now)
    const proxies = ['agent-a', 'agent-b', 'agent-c', 'other-b'].map((agent) =>
      proxyBeside(draft, agent),
    )
    assert.equal(proxies, [undefined, 'proxy-b', undefined, undefined])
  })
})

test('the logins of agents and people are handed out, but not shared', () => {
  const { shared, credentials } = revise(first, scratch, ({ authority }) =>
    authority.issue({ role: 'agent', name: 'agent-x' }, now),
  )
  assert.equal(Object.keys(credentials), ['agent-x'])
  assert.is(claimsOf(credentials['agent-x']!).name, 'agent-x')
  assert.equal(Object.keys(shared.files), Object.keys(first.files))
})

test('a restored authority has the same keys, but neither the lost servers nor their tokens', () => {
  const { record } = newJoinToken('server', certificateOf(first), undefined, now)
  const restored = restoreShared({ ...first, join_tokens: [record] }, scratch, now)
  assert.equal([restored.servers, restored.join_tokens, restored.removed], [[], [], ['a']])
  assert.is(certificateOf(restored), certificateOf(first))
  assert.ok(restored.version > first.version + 1_000_000)
})

test("an unlisted login counts only with its own token, signed by the agents' present key", () => {
  const { credentials } = revise(first, scratch, ({ authority }) => {
    for (const name of ['late', 'other']) authority.issue({ role: 'agent', name }, now)
    authority.issue({ role: 'node', name: 'node' }, now)
  })
  const token = (name: string) => tokenIn(credentials[name]!)
  after(first, ({ authority }) => {
    const identify = (name: string, text = token(name)) =>
      authority.identify(String(claimsOf(token(name)).sub), text)
    const login = identify('late')!
    assert.equal([login.name, login.role], ['late', 'agent'])
    for (const wrong of ['', 'a.b.c', token('other'), `x${token('late')}`])
      assert.is(identify('late', wrong), undefined)
    assert.is(identify('node'), undefined)

    authority.issue({ role: 'operator', name: 'other' }, now)
    assert.is(identify('other'), undefined, 'another role has its name')
    authority.issue({ role: 'agent', name: 'late' }, later(5000))
    assert.is(withLogin(authority.issued, login).at(-2), login, 'a later login keeps the name')
    authority.rotate('agent', now)
    assert.is(identify('late'), undefined)
  })
})

test.run()
