/** Reservations and volumes as people name them. */

import type { Resource } from '../../../protocol/v1/resources.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { homeLabel } from '../../../protocol/work/index.ts'
import type { CommandError } from '../../../src/base/command-error.ts'
import {
  leftoverOf,
  madeByHand,
  meantForRemoval,
  partOf,
  reservationsOf,
  spaceFor,
  volumesOf,
  withReservation,
} from '../../../src/cluster/reserved.ts'
import { formatResources, resources } from '../../../src/resources/index.ts'
import { amountsOf, amountsText, share } from '../../../src/terminal/amounts.ts'
import { reserved, volume } from '../../support/operations.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('cli: reservations and volumes')

function agent(total: Resource[], allocated: Resource[] = []): AgentState {
  return {
    agent_info: { hostname: 'h1', id: { value: 'a1' } },
    active: true,
    version: '1',
    total_resources: total,
    allocated_resources: allocated,
  }
}

function plain(name: string, value: number): Resource {
  return { name, type: 'SCALAR', scalar: { value } }
}

const text = (list: readonly Resource[]) => formatResources(resources([...list]))

function refusal(run: () => unknown): CommandError {
  try {
    run()
  } catch (error) {
    return error as CommandError
  }
  throw new Error('it must be refused')
}

test('reservations are grouped by agent and by kind', () => {
  const refined = {
    ...plain('cpus', 1),
    reservations: [
      { type: 'STATIC' as const, role: 'eng' },
      { type: 'DYNAMIC' as const, role: 'eng/web' },
    ],
  }
  const total = [plain('cpus', 2), reserved('mem', 10), refined, reserved('cpus', 3, 'ads')]
  const found = reservationsOf([agent(total)])
  assert.equal(
    found.map(({ role, stack, resources: list }) => `${role} ${stack.length} ${text(list)}`),
    [
      'ads 1 cpus(reservations: [(DYNAMIC,ads)]):3',
      'eng 1 mem(reservations: [(DYNAMIC,eng)]):10',
      'eng/web 2 cpus(reservations: [(STATIC,eng),(DYNAMIC,eng/web)]):1',
    ],
  )
})

test('a text selects part of a reservation; without one everything but volumes is selected', () => {
  const [all] = reservationsOf([
    agent([reserved('cpus', 3), reserved('disk', 50), volume('v', 20)]),
  ])
  assert.is(
    text(partOf([all!], [])),
    'cpus(reservations: [(DYNAMIC,eng)]):3; disk(reservations: [(DYNAMIC,eng)]):50',
  )
  assert.is(text(partOf([all!], [plain('cpus', 1)])), 'cpus(reservations: [(DYNAMIC,eng)]):1')
  for (const wanted of [plain('cpus', 4), plain('disk', 51), plain('mem', 1)]) {
    assert.is(refusal(() => partOf([all!], [wanted])).code, 'NOT_AVAILABLE')
  }
})

test("a role's reservations count as one, and those of services only if there are no others", () => {
  const mem = (value: number, more: object): Resource => ({
    ...plain('mem', value),
    reservations: [{ type: 'DYNAMIC', role: 'eng', ...more }],
  })
  const ofService = mem(32, { labels: { labels: [{ key: homeLabel, value: 'db-0-0123abcd' }] } })
  const ann = mem(100, { principal: 'ann' })
  const bob = mem(50, { principal: 'bob' })
  const removed = (total: Resource[], wanted: Resource[]) =>
    partOf(madeByHand(reservationsOf([agent(total)])), wanted)
      .map(({ scalar }) => scalar!.value)
      .reduce((sum, each) => sum + each)
  assert.is(removed([ofService, ann, bob], []), 150)
  assert.is(removed([ofService, ann, bob], [plain('mem', 120)]), 120)
  assert.is(refusal(() => removed([ofService, ann], [plain('mem', 101)])).code, 'NOT_AVAILABLE')
  assert.is(removed([ofService], []), 32)
})

test('volumes show whether they are in use', () => {
  const found = volumesOf([
    agent([volume('v1', 20), volume('v2', 20, 'ads'), plain('disk', 5)], [volume('v2', 20, 'ads')]),
  ])
  assert.equal(
    found.map(({ id, role, used }) => [id, role, used]),
    [
      ['v1', 'eng', false],
      ['v2', 'ads', true],
    ],
  )
})

test("a volume is made from its role's space on the named disk", () => {
  const ssd = {
    ...reserved('disk', 500),
    disk: { source: { type: 'PATH' as const, path: { root: '/ssd' } } },
  }
  const host = agent([plain('disk', 900), reserved('disk', 100), ssd])
  assert.is(spaceFor(host, 'eng', 80, undefined).disk, undefined)
  assert.equal(spaceFor(host, 'eng', 80, '/ssd').disk, ssd.disk)
  assert.is(spaceFor(host, 'eng', 80, undefined).scalar?.value, 80)
  const error = refusal(() => spaceFor(host, 'eng', 101, undefined))
  assert.match(error.message, /^h1 has only 100 MB of disk reserved for role eng, .* needs 101 MB$/)
  assert.match(error.advice, 'meseta reservation create h1 disk:101 --role eng')
  const large = refusal(() => spaceFor(host, 'ops', 10_485_760, undefined))
  assert.match(large.message, /^h1 has no disk reserved for role ops, .* needs 10 TB$/)
  assert.is(large.advice, 'h1 has 900 MB of disk unreserved.')
  assert.is(refusal(() => spaceFor(host, 'ads', 1, undefined)).code, 'NOT_AVAILABLE')
})

test('the role of a reservation is printed once', () => {
  const top = { type: 'DYNAMIC' as const, role: 'eng' }
  assert.equal(withReservation([plain('cpus', 1)], [], top), [reserved('cpus', 1)])
  assert.is(refusal(() => withReservation([reserved('cpus', 1)], [], top)).code, 'USAGE')
})

test('revocable resources are listed separately', () => {
  const lent = { ...plain('cpus', 2), revocable: {} }
  assert.is(amountsText([plain('cpus', 1), lent]), 'cpus:1; lent: cpus:2')
  assert.is(amountsText([lent]), 'lent: cpus:2')
  assert.is(amountsText([]), '-')
  assert.is(share(amountsOf([lent]), amountsOf([plain('cpus', 1), lent]), 'cpus'), '0/1')
})

function ofInstance(value: string, resource: Resource) {
  const labels = { labels: [{ key: homeLabel, value }] }
  return { ...resource, reservations: [{ type: 'DYNAMIC', role: 'shop', labels }] }
}
const data = { ...plain('disk', 10), disk: { persistence: { id: 'db-0-aaaaaaaa-data' } } }
const db = [plain('cpus', 2), data].map((each) => ofInstance('db-0-aaaaaaaa', each))
const emptied = ofInstance('db-0-bbbbbbbb', plain('cpus', 1))

test('beside a running instance, only the reservation of deleted storage is removed', () => {
  const all = [...db, emptied]
  const removed = (used: Resource[]) =>
    amountsText(partOf(meantForRemoval(reservationsOf([agent(all, used)])), []))
  assert.is(removed(db), 'cpus:1')
  assert.is(removed([]), 'cpus:3')
})

test('what deleted storage leaves cannot be removed alone beside a stopped instance or a reservation made by hand', () => {
  const isAlone = (others: Resource[], used: Resource[] = []) => {
    const host = agent([emptied, ...others], used)
    return leftoverOf(reservationsOf([host]), { agent: host, role: 'shop', resource: emptied })
      .isAlone
  }
  const byHand = { ...plain('cpus', 1), reservations: [{ type: 'DYNAMIC', role: 'shop' }] }
  assert.equal([isAlone([]), isAlone(db, db)], [true, true])
  assert.equal([isAlone(db), isAlone([byHand])], [false, false])
})

test.run()
