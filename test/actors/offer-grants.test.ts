/** Exclusive offers that an operator grants to a role or a framework. */
import { unpack } from '../../protocol/encoding/codec.ts'
import type { OfferGrant, OfferGrantKey } from '../../protocol/master/offer-grants.ts'
import { backupOf, backupText, parseBackup } from '../../src/registry/backup.ts'
import {
  apply,
  changesOf,
  commit,
  emptyContents,
  fromRegistry,
  occupiedBy,
  restore,
} from '../../src/registry/index.ts'
import { encodeEntry } from '../../src/registry/records.ts'
import { quotaConfig } from '../support/allocation.ts'
import { contest } from '../support/habits.ts'
import { type Document, type MasterWorld, masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('grants of exclusive offers')

const frozen = { kind: 'frozen' } as const
const minute = { timeout_ms: 60_000 }

const granting = (update_offer_grant: OfferGrant) => ({
  type: 'UPDATE_OFFER_GRANT',
  update_offer_grant,
})
const revoking = (remove_offer_grant: OfferGrantKey) => ({
  type: 'REMOVE_OFFER_GRANT',
  remove_offer_grant,
})

async function grantsOf(m: MasterWorld): Promise<Document[]> {
  return (await m.operate({ type: 'GET_OFFER_GRANTS' })).get_offer_grants.grants
}

/** For each grant, the ids of the frameworks that have it. */
async function holders(m: MasterWorld): Promise<string[][]> {
  return (await grantsOf(m)).map(({ applies_to }) =>
    applies_to.map(({ framework_id }: Document) => framework_id.value),
  )
}

for (const [key, isExclusive] of [
  [{ role: 'mpi' }, true],
  [{ role: 'mpi', framework: 'mpi' }, true],
  [{ role: 'mpi', framework: 'other' }, false],
  [{ role: 'other', framework: 'mpi' }, false],
] as const) {
  test(`with ${JSON.stringify(key)}, offers ${isExclusive ? 'stay' : 'are not'} exclusive`, async () => {
    const { m, join, pass } = await contest({ agents: 1 })
    assert.equal(await m.operate(granting({ ...key, ...minute })), {})
    const holder = await join('mpi', frozen)
    await pass(1)
    const greedy = await join('greedy', { runMs: [1e9, 1e9] })
    await pass(50)
    assert.equal([holder.offeredCpus, greedy.running.size], isExclusive ? [4, 4] : [0, 8])
    await pass(15)
    assert.equal([holder.offeredCpus, greedy.running.size], [0, 8])
    await m.stop()
  })
}

test('a grant covers the guarantee of its role', async () => {
  const { m, join, pass } = await contest({ agents: 1 })
  await m.operate(granting({ role: 'mpi', ...minute }))
  const quota_configs = [quotaConfig('mpi', 'cpus:6')]
  await m.operate({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  await join('mpi', frozen)
  await pass(2)
  const { offers } = (await m.operate({ type: 'GET_OFFERS' })).get_offers
  assert.equal([offers[0].resources[0].scalar.value, offers[0].lent], [6, undefined])
  await m.stop()
})

test('a grant reaches a running framework at once, and so does its end', async () => {
  const { m, join, pass } = await contest({ agents: 1 })
  const holder = await join('mpi', frozen)
  await pass(1)
  await m.operate(granting({ role: 'mpi', timeout_ms: 100 * 365 * 86_400_000 }))
  await pass(1)
  const greedy = await join('greedy', { runMs: [1e9, 1e9] })
  await pass(40)
  assert.equal([holder.offeredCpus, greedy.running.size], [4, 4])
  assert.equal(await m.operate(revoking({ role: 'mpi' })), {})
  await pass(40)
  assert.equal([holder.offeredCpus, greedy.running.size], [0, 8])
  await m.stop()
})

test('offers stay if a change does not affect their grant', async () => {
  const m = await masterWorld()
  await m.agent('a')
  const own = { role: 'hpc', framework: 'mpi', ...minute }
  await m.operate(granting(own))
  const framework = await m.framework({ name: 'mpi', role: 'hpc/gangs' })
  const { id } = await framework.offer()
  await m.operate(granting(own))
  await m.operate(granting({ role: 'hpc/gangs', ...minute }))
  await m.operate(granting({ role: 'hpc', framework: 'other', ...minute }))
  await m.operate(revoking({ role: 'hpc/gangs' }))
  await m.world.settle()
  assert.equal(framework.offers[0]?.id, id)
  await m.stop()
})

test('the grant for an id comes first, then that for a name, and then the nearest role', async () => {
  const m = await masterWorld()
  for (const key of [
    { role: 'hpc' },
    { role: 'hpc/gangs' },
    { role: 'hpc', framework: 'first' },
    { role: 'hpc', framework: 'mpi' },
  ])
    await m.operate(granting({ ...key, ...minute }))
  for (const [value, name, role] of [
    ['first', 'mpi', 'hpc/gangs'],
    ['second', 'mpi', 'hpc/gangs'],
    ['third', 'dask', 'hpc/gangs'],
    ['fourth', 'dask', 'hpc/other'],
    ['fifth', 'mpi', 'hpc2'],
  ] as const)
    await m.framework({ id: { value }, name, role })
  assert.equal(await holders(m), [['fourth'], ['third'], ['first'], ['second']])
  await m.stop()
})

test('a grant and its end survive the master', async () => {
  const m = await masterWorld()
  const grant = { role: 'mpi', framework: 'gang', principal: 'ann', ...minute }
  await m.operate(granting(grant))
  await m.failOver()
  assert.equal(await grantsOf(m), [{ ...grant, applies_to: [] }])
  await m.framework({ name: 'gang', role: 'mpi', principal: 'ann' })
  const added = m.told.findLast(({ type }) => type === 'ADD_FRAMEWORK')?.body as Document
  assert.equal(added.framework.grants, [{ role: 'mpi', exclusive_ms: 60_000 }])
  await m.operate(revoking({ role: 'mpi', framework: 'gang' }))
  await m.failOver()
  assert.equal(await grantsOf(m), [])
  await m.stop()
})

test('invalid grants are refused with their place', async () => {
  const m = await masterWorld()
  await m.operate(granting({ role: 'mpi', framework: 'gang', ...minute }))
  for (const [call, code, pattern] of [
    [granting({ role: '/mpi', ...minute }), 'INVALID_MESSAGE', /role: .*slash/],
    [granting({ role: 'mpi', timeout_ms: 0 }), 'INVALID_MESSAGE', /timeout_ms/],
    [granting({ role: 'mpi', framework: '', ...minute }), 'INVALID_MESSAGE', /framework/],
    [granting({ role: 'mpi', principal: 'ann', ...minute }), 'INVALID_MESSAGE', /requires a fr/],
    [revoking({ role: 'mpi' }), 'NOT_FOUND', /grant/],
    [revoking({ role: 'gang in mpi' }), 'NOT_FOUND', /grant/],
  ] as const) {
    const { error } = await m.operate(call)
    assert.is(error?.code, code, JSON.stringify(call))
    assert.match(error.message, pattern)
  }
  await m.stop()
})

const withTeams = (rules: object = {}) => {
  const teams = { eng: ['ann', 'bob'], 'eng/dev': ['dan'], shop: ['eve'] }
  return masterWorld({ authenticate: true, acls: JSON.stringify({ teams, ...rules }) })
}

test("a framework does not get another's grant by taking its name or id", async () => {
  const m = await withTeams()
  await m.operate(granting({ role: 'eng', framework: 'spark', principal: 'ann', ...minute }))
  await m.operate(granting({ role: 'eng', framework: 'of-admin', ...minute }))
  for (const [login, value, name, role] of [
    ['ann', 'real', 'spark', 'eng'],
    ['bob', 'colleague', 'spark', 'eng'],
    ['dan', 'spark', 'subteam', 'eng/dev'],
    ['dan', 'of-admin', 'of-admin', 'eng/dev'],
    ['eve', 'stranger', 'spark', 'shop'],
  ] as const) {
    const { answer } = await m.framework({ id: { value }, name, role }, { login })
    assert.is(answer.error, undefined)
  }
  const info = { id: { value: 'liar' }, name: 'spark', role: 'eng', principal: 'ann' }
  assert.is((await m.framework(info, { login: 'bob' })).answer.error.code, 'DENIED')
  assert.equal(await holders(m), [['real'], []])
  await m.stop()
})

test('no rule lets a team grant or revoke, and it cannot change the rules', async () => {
  const update_weights = [{ principals: { values: ['ann', 'ops'] }, roles: { type: 'ANY' } }]
  const m = await withTeams({ update_weights })
  assert.equal(await m.operateAs('ops', granting({ role: 'eng', ...minute })), {})
  for (const call of [granting({ role: 'eng/x', ...minute }), revoking({ role: 'eng' })]) {
    const { error } = await m.operateAs('ann', call)
    assert.is(error?.code, 'DENIED')
    assert.is(
      error.message,
      'ann may not grant or revoke exclusive offers: they affect all teams, so only operators and admins may do that.',
    )
  }
  const { error } = await m.operateAs('ann', { type: 'SET_ACLS', set_acls: {} })
  assert.is(error?.code, 'DENIED')
  const { records } = (await m.operate({ type: 'GET_AUDIT' })).get_audit
  const ofGrants = records
    .filter(({ call }: Document) => call.endsWith('_GRANT'))
    .map(({ call, by, of, details, refused }: Document) => [call, by, of, details, refused])
  assert.equal(ofGrants.sort(), [
    ['REMOVE_OFFER_GRANT', 'ann', 'eng', undefined, 'DENIED'],
    ['UPDATE_OFFER_GRANT', 'ann', 'eng/x', 'timeout_ms=60000', 'DENIED'],
    ['UPDATE_OFFER_GRANT', 'ops', 'eng', 'timeout_ms=60000', undefined],
  ])
  await m.stop()
})

test('a team sees only the grants of its roles and its frameworks', async () => {
  const m = await withTeams()
  await m.operate(granting({ role: 'eng', ...minute }))
  await m.framework({ id: { value: 'of-ann' }, role: 'eng' }, { login: 'ann' })
  await m.framework({ id: { value: 'of-dan' }, role: 'eng/dev' }, { login: 'dan' })
  const seenBy = async (login: string) =>
    (await m.operateAs(login, { type: 'GET_OFFER_GRANTS' })).get_offer_grants.grants.map(
      ({ applies_to }: Document) => applies_to.map(({ role }: Document) => role),
    )
  assert.equal(await seenBy('dan'), [['eng/dev']])
  assert.equal(await seenBy('eve'), [])
  await m.stop()
})

function registryWith(grant: OfferGrant) {
  const contents = emptyContents()
  return { contents, changes: changesOf(apply(contents, { type: 'UPDATE_OFFER_GRANT', grant })) }
}

test('a restore replaces the grants with those of the backup', () => {
  const grant = { role: 'mpi', framework: 'gang', principal: 'ann', ...minute }
  const file = backupOf(registryWith(grant).contents, { cluster: 'c', position: 1, nowMs: 0 })
  const saved = parseBackup(backupText(file))
  assert.ok(saved.ok)
  const { contents } = registryWith({ role: 'other', ...minute })
  assert.is(occupiedBy(contents), 'offerGrants')
  commit(contents, restore(contents, fromRegistry(saved.value.registry)))
  assert.equal([...contents.offerGrants.values()], [grant])
})

test('a grant stays out of the records that an earlier master must understand', () => {
  const { changes } = registryWith({ role: 'mpi', ...minute })
  const entry = unpack(encodeEntry(1, changes)) as Document
  assert.equal([entry.changes, entry.offerGrants.length], [[], 1])
})

test.run()
