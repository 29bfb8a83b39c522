/** The routes and names of a team beside those of other roles. */
import { assert, suite } from '../support/suite.ts'
import { cluster, routed, sleeper } from '../support/two-teams.ts'

const test = suite('traffic of teams')

test("a team's route takes requests from another role only with a grant, whichever comes first", async () => {
  const { w, work, setTeam, apply } = await cluster()
  const host = 'www.main.test'
  const route = (login: string | undefined, to?: unknown) =>
    apply(login, { service: { web: routed(to) } })
  for (const [wide, narrow] of [
    [{ path: '/admin' }, host],
    [{ path: '/admin' }, { host, path: '/%61dmin/users' }],
    [80, host],
    ['*.main.test', host],
    [host, { host, path: '/login' }],
  ] as const) {
    assert.is(await route(undefined, wide), undefined)
    const { version } = await w.service('web')
    assert.match(await route('ann', narrow), 'a service of another role')
    await route(undefined)
    assert.is(await route('ann', narrow), undefined)
    const refusal = `shop --hosts '${host}'"`
    assert.match(await route(undefined, wide), refusal)
    const { error } = await work(undefined, 'REVERT_SERVICE', { name: 'web', version })
    assert.match(error.message, refusal)
    await route('ann')
  }
  await route(undefined, { path: '/admin' })
  assert.is(await route('ann', { host, path: '/cart' }), undefined)
  assert.match(await route('ann', host), `shop --hosts '${host}'"`)
  await setTeam('shop', { hosts: [host] })
  assert.is(await route('ann', host), undefined)
  assert.is(await route(undefined, 80), undefined)
  await w.stop()
})

test('a port that no proxy shares closes no host name', async () => {
  const { w, apply } = await cluster()
  await w.call({ type: 'GET_ROUTES', proxy: { node: 'edge', unserved: [], shared_ports: [80] } })
  await apply(undefined, { service: { web: routed(8000) } })
  assert.is(await apply('ann', { service: { web: routed('shop.example') } }), undefined)
  await w.stop()
})

test('a team shares no name in DNS with another role, whichever comes first', async () => {
  const { w, apply } = await cluster()
  const named = (name: string, ...aliases: string[]) => ({
    service: { [name]: { ...sleeper, count: 0, aliases } },
  })
  for (const [alias, ofTeam] of [
    ['pay.shop', named('pay')],
    ['api.eu.shop', named('shop/eu/api')],
    ['db-7.shop', named('db')],
    ['cart.shop', named('web', 'cart')],
  ] as const) {
    assert.is(await apply(undefined, named('main', alias)), undefined)
    assert.match(await apply('ann', ofTeam), `another role has the name ${alias}.meseta.internal`)
    await apply(undefined, named('main'))
    assert.is(await apply('ann', ofTeam), undefined)
    assert.match(await apply(undefined, named('main', alias)), /shop\/\S+ has the name/)
  }
  assert.match(await apply(undefined, named('Shop/pay')), 'shop/pay has the name')
  assert.is(await apply('bob', named('pay', 'pay.shop')), undefined)
  await w.stop()
})

test('a team keeps the requests that it has been granted from other teams', async () => {
  const { w, setTeam, apply } = await cluster()
  const route = (login: string, to: unknown) => apply(login, { service: { web: routed(to) } })
  await route('ann', 'www.lab.example')
  await setTeam('lab', { hosts: ['*', '*.lab.example'] })
  assert.match(await route('bob', '*.lab.example'), 'a route of another team would take requests')
  assert.is(await route('bob', 80), undefined)
  assert.is(await route('ann', { host: 'www.lab.example', sticky: true }), undefined)
  assert.match(await route('ann', 'other.example'), 'another role gets requests for other.example')
  await w.stop()
})

test.run()
