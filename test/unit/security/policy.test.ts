/** Teams and rules in the registry, in its backups, and as doctor reports them. */
import { capabilityProblem, settleCapabilities } from '../../../actors/registrar/capabilities.ts'
import { rulesFindings } from '../../../src/host/doctor/rules.ts'
import { backupOf, backupText, parseBackup } from '../../../src/registry/backup.ts'
import {
  apply,
  commit,
  emptyContents,
  fromRegistry,
  newTeam,
  occupiedBy,
  policyOf,
  restore,
} from '../../../src/registry/index.ts'
import {
  aclsOfPolicy,
  digestOfAcls,
  noAcls,
  noPolicy,
  refusalOfLogin,
} from '../../../src/security/acl/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('policy')

function registryAfter(...operations) {
  const contents = emptyContents()
  for (const operation of operations) apply(contents, operation)
  return contents
}

const shop = [
  { type: 'ADD_TEAM', name: 'shop', settings: { processes: 50 } },
  { type: 'ADD_MEMBER', team: 'shop', name: 'ann' },
]
const file = (document: object) => ({ type: 'SET_ACLS', acls: { document, file_of: 'm1' } })
const save = (contents) => backupOf(contents, { cluster: 'c', position: 0, nowMs: 0 })

test('a backup has the teams and rules', () => {
  const contents = registryAfter(...shop, file({ permissive: false }))
  const read = parseBackup(backupText(save(contents)))
  assert.is(read.value.format, 'meseta registry 2')
  const next = emptyContents()
  commit(next, restore(next, fromRegistry(read.value.registry)))
  assert.equal(policyOf(next), policyOf(contents))
  assert.is(occupiedBy(next), 'teams')
})

test('a restore frees nobody whom the backup does not know', () => {
  const contents = registryAfter(...shop, file({ permissive: false }))
  commit(contents, restore(contents, emptyContents()))
  assert.equal(policyOf(contents), {
    teams: [],
    members: [{ name: 'ann', teams: [] }],
    acls: { document: { permissive: false }, file_of: 'm1' },
  })
})

test('a registry with teams needs a master that knows them', () => {
  const contents = registryAfter(...shop)
  settleCapabilities(contents)
  assert.equal([...contents.capabilities.keys()], ['TEAMS'])
  assert.is(capabilityProblem(contents), undefined)
})

test('a team keeps the id of its user, which owns its files', () => {
  assert.equal(newTeam('shop').user, { name: 'team-shop', uid: 1_975_025_107 })
})

test('a member needs a team, also where there are none', () => {
  const withTeams = aclsOfPolicy(policyOf(registryAfter(...shop))).value
  const refused = (acls, login: string, tags: string[]) => refusalOfLogin(acls, login, tags)?.code
  assert.is(refused(noAcls, 'eve', ['member']), 'DENIED')
  assert.is(refused(noAcls, 'eve', ['member', 'team']), 'DENIED')
  assert.is(refused(withTeams, 'eve', ['member']), 'DENIED')
  assert.is(refused(withTeams, 'ann', ['member', 'team']), undefined)
  assert.is(refused(withTeams, 'ops', []), undefined)
})

test('doctor names the nodes whose files differ, and how to store the rules', () => {
  const document = { permissive: false, run_tasks: [] }
  const files = new Map([
    ['m1', digestOfAcls(document)],
    ['m2', digestOfAcls({ run_tasks: [], permissive: false })],
    ['a1', digestOfAcls({})],
  ])
  const [differing] = rulesFindings({ ...noPolicy, acls: { document, file_of: 'm1' } }, files)
  assert.is(differing.level, 'warn')
  assert.match(differing.what, /file of m1; the files of these nodes differ: a1$/)
  assert.match(differing.next, 'meseta acl set FILE')
  assert.match(rulesFindings(noPolicy, files)[0].what, 'the leading master has no rules')
  const stored = { ...noPolicy, acls: { document } }
  assert.match(rulesFindings(stored, files)[0].what, /are ignored: a1$/)
  assert.equal(rulesFindings(noPolicy, new Map()), [])
})

test.run()
