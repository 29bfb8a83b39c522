import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { nkeys } from 'nats'
import type { NodeInfo } from '../../../protocol/node.ts'
import { withoutSecrets } from '../../../src/cli/commands/debug.ts'
import { checkAuthority } from '../../../src/host/doctor/authority.ts'
import { checkExpiry, checkLogin } from '../../../src/host/doctor/examine.ts'
import {
  checkKillMode,
  checkNotifySettings,
  checkSecrecy,
  checkSyncTime,
} from '../../../src/host/doctor/host.ts'
import { checkOldNodes } from '../../../src/host/doctor/old-nodes.ts'
import { checkVersions } from '../../../src/host/doctor/versions.ts'
import { Authority } from '../../../src/security/broker/authority.ts'
import { userToken } from '../../../src/security/broker/tokens.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('doctor')
const nowMs = Date.UTC(2026, 11, 18)
const day = 86_400_000

function credentials(expiresMs: number | undefined): string {
  const account = nkeys.createAccount()
  const user = { name: 'shop', key: nkeys.createUser(), account: account.getPublicKey(), expiresMs }
  return `-----BEGIN NATS USER JWT-----\n${userToken(account, user, nowMs)}\n------END NATS USER JWT------\n`
}

test('credentials that expire within 30 days are reported', () => {
  assert.is(checkExpiry(credentials(undefined), nowMs), undefined)
  assert.is(checkExpiry(credentials(nowMs + 31 * day), nowMs)?.level, 'ok')
  assert.is(checkExpiry(credentials(nowMs + 29 * day), nowMs)?.level, 'warn')
})

test('an operator with the keys hears which credentials of others to replace', () => {
  const directory = temporaryDirectory('authority')
  const users = [
    { role: 'agent', name: 'a1' },
    { role: 'agent', name: 'a2' },
    { role: 'operator', name: 'bob', expires: new Date(nowMs + 3 * day) },
  ] as const
  const given = { cluster: 'c', masters: ['m1'], brokers: [] }
  const authority = Authority.create(directory, given, users, new Date(nowMs))
  const check = () => checkAuthority(authority.credentialsPath('bob'), nowMs)
  assert.equal(
    check().map(({ what }) => what),
    ['these credentials end soon, or have ended: bob (2026-12-21)'],
  )
  authority.issue({ role: 'operator', name: 'bob' }, new Date(nowMs))
  assert.equal(check(), [])
  assert.equal(checkAuthority('', nowMs), [])
})

test('a certificate that was made while the clock was ahead is due', () => {
  const given = { cluster: 'c', masters: ['m1'], brokers: [] }
  const { now } = Date
  Date.now = () => now() + 7 * day
  let authority: Authority
  try {
    authority = Authority.create(temporaryDirectory('authority'), given, [], new Date())
  } finally {
    Date.now = now
  }
  assert.match(authority.dueCertificates(new Date()).join(), 'is not valid before')
})

test('an open broker on the network is reported as a danger', () => {
  const level = (nats_url: string) => checkLogin({ nats_url })?.level
  assert.is(level('nats://broker-1:4222'), 'warn')
  assert.is(level('nats://127.0.0.1:4222,nats://localhost'), undefined)
  assert.is(level('nats://shop:secret@broker-1'), undefined)
})

test('secrets that others on the host can read are reported, with the remedy', () => {
  const directory = temporaryDirectory('secrecy')
  const file = join(directory, 'a.creds')
  const folder = join(directory, 'secrets')
  writeFileSync(file, '')
  mkdirSync(folder)
  writeFileSync(join(folder, 'db'), '')
  const set = (fileMode: number, folderMode: number) => {
    chmodSync(file, fileMode)
    chmodSync(folder, folderMode)
    return checkSecrecy([file, folder, join(directory, 'none')])
  }
  assert.equal(set(0o600, 0o700), [])
  assert.is(set(0o640, 0o755)[0]?.next, `chmod go= ${file} ${folder}/db`)
})

test('a unit that ends tasks or cannot become ready, and a slow disk, are reported', () => {
  assert.is(checkKillMode('LoadState=loaded\nKillMode=control-group\n').level, 'bad')
  assert.is(checkKillMode('KillMode=process\n').level, 'ok')
  const unit = (user: string) => `Type=notify\nNotifyAccess=main\nUser=${user}\n`
  assert.equal(checkNotifySettings(unit('')), [])
  assert.match(checkNotifySettings(unit('batch'))[0]?.next, 'NotifyAccess=all')
  assert.equal(
    [5, 50, 500].map((ms) => checkSyncTime(ms).level),
    ['ok', 'warn', 'bad'],
  )
})

test('agents of other versions than the master are reported', () => {
  assert.equal(checkVersions('0.2.0', ['0.2.0', undefined]), [])
  assert.match(checkVersions('0.2.0', ['0.1.0', '0.1.0', '0.2.0'])[0]?.what, '2 with 0.1.0')
})

test('a server that an upgrade has left behind is reported, whether or not it leads', () => {
  const node = (kind: string, name: string, version: string) =>
    ({ node: name, kind, version }) as NodeInfo
  const found = (leader: string, nodes: NodeInfo[]) =>
    [...checkOldNodes(leader, nodes, [])].map(({ what }) => what.split(': ')[1])
  const upgraded = node('master', 'master-1', '1.1.0')
  const former = [node('master', 'master-2', '1.0.0'), node('agent', 'agent-2', '1.0.0')]
  assert.equal(found('1.0.0', former), [])
  for (const leader of ['1.0.0', '1.1.0'])
    assert.equal(found(leader, [upgraded, ...former]), ['master-2 (1.0.0)'])
})

test('an archive for others holds neither variables nor logins in addresses', () => {
  const uris = [{ value: 'https://ci:abc@example.com/a.tgz' }, { value: 'https://example.com/@b' }]
  const command = { value: 'run a@b', uris, environment: { variables: [{ name: 'A' }] } }
  assert.equal(withoutSecrets({ command }), {
    command: {
      value: 'run a@b',
      uris: [{ value: 'https://***@example.com/a.tgz' }, { value: 'https://example.com/@b' }],
    },
  })
})

test('nor does it hold the passwords in arguments and labels', () => {
  const given = (secret: string) => ({
    arguments: ['run', '--db-password', secret, `--apiKey=${secret}`, '--port', '80'],
    labels: [
      { key: 'clientSecret', value: secret },
      { key: 'tier', value: 'web' },
    ],
    uris: [{ value: `https://example.com/a.tgz?${secret}` }],
  })
  assert.equal(withoutSecrets(given('hunter2')), given('***'))
})

test.run()
