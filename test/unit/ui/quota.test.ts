/** What the form of a role sends. */
import { changedQuota, quotaFields, quotaTexts } from '../../../src/ui/quota.ts'
import type { RoleRow } from '../../../src/ui/view-models/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the form of a role')

const guarantees = { disk: 1000 }
const limits = { cpus: 80, disk: 5000.125, licences: 3 }
const role = (quota: RoleRow['quota'] = { guarantees, limits }): RoleRow => {
  return { name: 'eng', depth: 0, weight: 1, frameworks: 1, amounts: [], quota }
}
const texts = quotaTexts(role())

test('an unchanged quota is not sent', () => {
  assert.is(changedQuota(role(), texts, texts), undefined)
  const touched = { ...texts, limits: { ...texts.limits, cpus: '80 ', mem: '' } }
  assert.is(changedQuota(role(), texts, touched), undefined)
})

test('a change keeps the current values of the rest of the quota', () => {
  const after = { guarantees: { disk: '' }, limits: { ...texts.limits, mem: '64000' } }
  const meanwhile = role({ guarantees, limits: { ...limits, cpus: 90 } })
  assert.equal(changedQuota(meanwhile, texts, after), {
    role: 'eng',
    guarantees: {},
    limits: {
      cpus: { value: 90 },
      disk: { value: 5000.125 },
      licences: { value: 3 },
      mem: { value: 64_000 },
    },
  })
})

test('a text that is not an amount is refused', () => {
  for (const cpus of ['12x', '1,5', '-1', 'Infinity'])
    assert.throws(
      () => changedQuota(role(), texts, { ...texts, limits: { cpus } }),
      /not an amount/,
    )
})

test('a guarantee above its limit is refused in the words of the form', () => {
  const withCpus = (cpus: string) => ({ ...texts, guarantees: { cpus } })
  assert.throws(
    () => changedQuota(role(), texts, withCpus('81')),
    /CPUs: the guarantee is above the limit/,
  )
  assert.equal(changedQuota(role(), texts, withCpus('80'))?.guarantees.cpus, { value: 80 })
})

test('the form has fields for all resources of the quota', () => {
  assert.equal(
    quotaFields(role()).map(([name]) => name),
    ['cpus', 'mem', 'disk', 'licences'],
  )
})

test.run()
