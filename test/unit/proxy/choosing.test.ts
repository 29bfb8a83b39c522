import type { Route, RouteTarget } from '../../../protocol/network/routes.ts'
import { Balancer } from '../../../src/proxy/balancer.ts'
import { stickyTarget } from '../../../src/proxy/streams.ts'
import { RouteTable } from '../../../src/proxy/table.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('choosing an instance')

function route(given: Partial<Route> = {}): Route {
  const standard = { kind: 'http', hosts: [], path: '/', sticky: false, header: {}, targets: [] }
  return { service: 's', revision: 1, ...standard, ...given } as Route
}

function target(task_id: string, weight: number, version = 1): RouteTarget {
  return { task_id, weight, version, index: 0, address: '127.0.0.1', port: 1 }
}

test('requests are shared by weight, evenly over time', () => {
  const balancer = new Balancer()
  const targets = [target('a', 47.5), target('b', 47.5), target('canary', 5, 2)]
  const chosen = Array.from({ length: 200 }, () => balancer.choose(route({ targets }), 0)?.task_id)
  const count = (id: string) => chosen.filter((each) => each === id).length
  assert.equal([count('a'), count('b'), count('canary')], [95, 95, 10])
  assert.ok(!chosen.join(' ').includes('a a a'))
})

test('an instance that cannot be reached rests, longer each time, unless it is the only one', () => {
  const balancer = new Balancer()
  const a = target('a', 50)
  const b = target('b', 50)
  const chosen = (nowMs: number) =>
    new Set([1, 2, 3, 4].map(() => balancer.choose(route({ targets: [a, b] }), nowMs)?.task_id))
  balancer.failed(a, 0)
  assert.equal([...chosen(500)], ['b'])
  assert.is(chosen(1000).size, 2)
  balancer.failed(a, 1000)
  assert.equal([...chosen(2500)], ['b'])
  assert.is(balancer.choose(route({ targets: [a] }), 2500), a)
  balancer.succeeded(a)
  assert.is(chosen(2500).size, 2)
})

test('an instance that has stopped answering gets one request in 30 s, until it answers', () => {
  const balancer = new Balancer()
  const a = target('a', 50)
  const b = target('b', 50)
  const choose = (nowMs: number, pick = {}) =>
    balancer.choose(route({ targets: [a, b] }), nowMs, pick)
  const ofTen = (nowMs: number) =>
    Array.from({ length: 10 }, () => choose(nowMs)).filter((each) => each === a).length
  for (const sentMs of [0, 1]) balancer.unanswered(a, sentMs, 5000)
  assert.is(ofTen(5000), 5)
  balancer.unanswered(a, 2, 5000)
  assert.equal([ofTen(6000), ofTen(35_000), ofTen(36_000)], [0, 1, 0])
  assert.is(choose(36_000, { taskId: 'a' }), a)
  assert.is(choose(36_000, { tried: new Set(['b']) }), a)
  balancer.answered(a, 37_000)
  assert.is(ofTen(37_000), 5)
})

test('hasty clients, and long polls beside other answers, cost an instance nothing', () => {
  const balancer = new Balancer()
  const a = target('a', 50)
  const b = target('b', 50)
  balancer.answered(a, 1000)
  for (let i = 0; i < 10; i++) {
    balancer.unanswered(a, 0, 60_000)
    balancer.unanswered(a, 59_900, 60_000)
  }
  const chosen = [1, 2].map(() => balancer.choose(route({ targets: [a, b] }), 60_000))
  assert.equal(chosen, [a, b])
})

test('a client stays with its instance, and testers get the version that is tested', () => {
  const balancer = new Balancer()
  const targets = [target('a', 50), target('b', 50), target('new', 0, 2)]
  const choose = (pick: object) => balancer.choose(route({ targets }), 0, pick)?.task_id
  for (let i = 0; i < 5; i++) assert.is(choose({ taskId: 'b' }), 'b')
  for (let i = 0; i < 5; i++) assert.is(choose({ version: 2 }), 'new')
  for (let i = 0; i < 5; i++) assert.is.not(choose({}), 'new')
  assert.is(choose({ taskId: 'b', tried: new Set(['b']) }), 'a')
  targets.push(target('newer', 0, 2))
  for (let i = 0; i < 5; i++) assert.is(choose({ version: 2, taskId: 'newer' }), 'newer')
})

test('sticky TCP clients are divided by the weights', () => {
  const targets = [target('old', 95), target('canary', 5, 2)]
  const addresses = Array.from({ length: 1000 }, (_, i) => `10.0.${i >> 8}.${i & 255}`)
  const { length } = addresses.filter((each) => stickyTarget(targets, each) === 'canary')
  assert.ok(length > 25 && length < 75, `${length} of 1000`)
})

test('the most exact host name wins, then the longest path', () => {
  const table = new RouteTable()
  const add = (service: string, hosts: string[], path = '/') =>
    table.put(route({ service, hosts, path }))
  add('any', ['*.example.com'])
  add('shop', ['shop.example.com'])
  add('cart', ['shop.example.com'], '/cart')
  add('api', [], '/api')
  const find = (host: string, path = '/') => table.find(host, path)?.service
  assert.is(find('Shop.example.com:8000'), 'shop')
  assert.is(find('shop.example.com', '/cart/1'), 'cart')
  assert.is(find('shop.example.com', '/cartoon'), 'shop')
  assert.is(find('blog.example.com', '/api'), 'any')
  assert.is(find('10.0.0.1', '/api?x=1'), 'api')
  assert.is(find('example.com'), undefined)
  for (const path of ['/c%61rt', '//cart/', '/x/../cart?a=/../b'])
    assert.is(find('shop.example.com.', path), 'cart', path)
  for (const path of ['/api/../admin', '/api/%2e%2E/admin', '/api/..%2Fadmin', '/api/..', '/%ff%'])
    assert.is(find('10.0.0.1', path), undefined, path)
})

test('of two versions of a route the later one holds, in whatever order they come', () => {
  const table = new RouteTable()
  table.put(route({ revision: 5 }))
  const known = table.revisions()
  table.put(route({ revision: 7, path: '/new' }))
  table.put(route({ service: 't', revision: 6 }))
  table.replace([route({ revision: 5 })], known)
  assert.is(table.get('s')?.path, '/new')
  assert.ok(table.get('t'))
  table.remove('s', 6)
  assert.ok(table.get('s'))
  table.replace([], table.revisions())
  assert.is([...table.all].length, 0)
})

test('the routes stay while a new scheduler has none', () => {
  const table = new RouteTable()
  table.replace([route({ revision: 5 })], table.revisions(), 'old')
  table.replace([], table.revisions(), 'new')
  assert.is(table.revisions().size, 1)
  table.replace([], table.revisions(), 'old')
  assert.is(table.revisions().size, 0)
})

test('the table of a leader whose clock is behind replaces later revisions', () => {
  const table = new RouteTable()
  table.put(route({ revision: 5 }))
  table.replace([route({ revision: 2 })], table.revisions())
  assert.equal([...table.revisions().values()], [2])
})

test.run()
