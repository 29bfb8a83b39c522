/** Bounds that several owners share. */
import { FairMap, firstOfLargest, Slots } from '../../src/base/fair.ts'
import { aclsOfPolicy } from '../../src/security/acl/index.ts'
import { ownerOfFramework, ownerOfLogin, ownerOfRole } from '../../src/security/acl/owners.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('fair bounds')

/** The owner of a key is its first letter. */
function filled(max: number, keys: string): string {
  const map = new FairMap<string, string>(max)
  for (const key of keys.split(' ')) map.set(key, key, key[0]!)
  return [...map.values()].join(' ')
}

test('an owner that is alone has the whole map, and loses its oldest entries', () => {
  assert.is(filled(3, 'a1 a2 a3 a4'), 'a2 a3 a4')
})

test('a full map drops the entries of the owner that has the most', () => {
  assert.is(filled(4, 'a1 b1 b2 b3 b4 b5'), 'a1 b3 b4 b5')
  assert.is(filled(4, 'b1 b2 b3 b4 a1 a2 a3'), 'b3 b4 a2 a3')
})

test('with more owners than places, the newest entries stay', () => {
  assert.is(filled(2, 'a1 b1 c1 d1'), 'c1 d1')
})

test('an entry that is set again counts once, as the newest', () => {
  assert.is(filled(3, 'a1 a2 a1 a3 a4'), 'a1 a3 a4')
})

test('when one owner has all slots, another still gets its part', () => {
  const slots = new Slots(6)
  const takeAll = (owner: string) =>
    Array.from({ length: 10 }, () => slots.take({ owner, parts: 3 })).filter(Boolean)
  const a = takeAll('a')
  const b = takeAll('b')
  assert.equal([a.length, b.length], [6, 2])
  for (const free of a) free!()
  assert.is(takeAll('b').length, 4)
})

test('the largest owner is the one with the most items, or the most weight', () => {
  const items = ['a9', 'b1', 'b2']
  assert.is(
    firstOfLargest(items, ([owner]) => owner!),
    'b1',
  )
  assert.is(
    firstOfLargest(
      items,
      ([owner]) => owner!,
      ([, weight]) => Number(weight),
    ),
    'a9',
  )
})

test('all roles, logins and frameworks of a team are one owner', () => {
  const read = aclsOfPolicy({ teams: [], members: [] }, { teams: { shop: ['ann'] } })
  assert.ok(read.ok)
  const acls = read.value
  const framework = { name: 'f', user: 'u', roles: ['shop/a'] }
  const owners = [
    ...['shop', 'shop/a/b'].map((role) => ownerOfRole(acls, role)),
    ...['ann', 'task:shop/a'].map((login) => ownerOfLogin(acls, login)),
    ownerOfFramework(acls, { ...framework, principal: 'f' }),
  ]
  assert.equal(owners, Array(5).fill('shop'))
  const others = [
    ownerOfRole(acls, 'shopping'),
    ownerOfLogin(acls, 'olga'),
    ownerOfFramework(acls, framework),
  ]
  assert.equal(others, ['', '', ''])
})

test.run()
