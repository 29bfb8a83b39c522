/** The allocator as an actor: which messages call for a run, and when. */
import { type AllocatorOptions, allocator } from '../../actors/allocator/index.ts'
import {
  ActivateFramework,
  AddAgents,
  AddFramework,
  type Allocation,
  DeactivateFramework,
  ExpectAgents,
  type InverseAllocation,
  Recover,
  RecoverResources,
  ReviveOffers,
  type Share,
  SuppressOffers,
  UpdateAgent,
  UpdateInverseOffer,
  UpdateQuota,
  UpdateUnavailability,
  UpdateWeights,
  UpdateWhitelist,
  UseResources,
} from '../../protocol/allocator/index.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { child, type Ports, pid } from '../../src/runtime/index.ts'
import { documents, quotaConfig } from '../support/allocation.ts'
import { type Probe, type World, world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('allocator actor')
const INTERVAL_MS = 1000
const to = pid('allocator', 'n')

interface Scene {
  readonly w: World
  readonly master: Probe
  /** Allocations since the last call, one list for each message. */
  told(): Share[][]
  /** Inverse offers since the last call, as `framework agent`. */
  asked(): string[]
}

async function scene(options: AllocatorOptions = {}, ports?: Ports): Promise<Scene> {
  const w = world()
  const children = [child(allocator({ allocationIntervalMs: INTERVAL_MS, ...options }))]
  const node = await w.start('n', ports === undefined ? { children } : { children, ports })
  const master = await w.probe(node, 'master')
  master.answers.set('ALLOCATION', {})
  return {
    w,
    master,
    told: () =>
      master.take('ALLOCATION').map(({ body }) => (body as Payload<typeof Allocation>).shares),
    asked: () =>
      master
        .take('INVERSE_ALLOCATION')
        .flatMap(({ body }) => (body as Payload<typeof InverseAllocation>).inverse_offers)
        .map(({ framework_id, agent_id }) => `${framework_id} ${agent_id}`),
  }
}

const frameworkOf = (framework_id: string): Payload<typeof AddFramework> => ({
  framework: { framework_id, roles: ['*'], suppressed_roles: [], capabilities: ['MULTI_ROLE'] },
  active: true,
  used: [],
})

const agentsOf = (...ids: string[]): Payload<typeof AddAgents> => ({
  agents: ids.map((agent_id) => ({
    agent_id,
    hostname: agent_id,
    attributes: [],
    total: documents('cpus:2;mem:1024'),
    active: true,
    used: [],
  })),
})

const placed = (shares: readonly Share[]) =>
  shares.map(({ framework_id, agent_id }) => `${framework_id} ${agent_id}`).sort()

test('a new framework gets all free resources, and a new agent is offered at once', async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddAgents, agentsOf('a'))
  assert.equal(told(), [])
  await master.send(to, AddFramework, frameworkOf('f'))
  assert.equal(told().map(placed), [['f a']])
  await master.send(to, AddAgents, agentsOf('b'))
  assert.equal(told().map(placed), [['f b']])
  await w.stop()
})

test('simultaneous triggers share one run', async () => {
  const { w, master, told } = await scene()
  await master.turn((cx) => {
    cx.send(to, AddFramework, frameworkOf('f'))
    cx.send(to, AddFramework, frameworkOf('g'))
    cx.send(to, AddAgents, agentsOf('a', 'b'))
    cx.send(to, AddAgents, agentsOf('c', 'd'))
    cx.send(to, ReviveOffers, { framework_id: 'f', roles: [] })
  })
  const [shares, ...more] = told()
  assert.is(shares?.length, 4)
  assert.equal(more, [])
  await w.stop()
})

test('recovered resources wait for the interval, even if nobody declined them', async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a'))
  const [shares] = told()
  await master.send(to, RecoverResources, { shares: shares!, used: false })
  await w.advance(INTERVAL_MS - 1)
  assert.equal(told(), [])
  await w.advance(1)
  assert.equal(told().map(placed), [['f a']])
  await w.stop()
})

test('a run that took longer than the interval is followed by the next at once', async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a'))
  const [first] = told()
  master.answers.delete('ALLOCATION')
  await master.send(to, RecoverResources, { shares: first!, used: false })
  await w.advance(INTERVAL_MS)
  const [second] = told()
  master.answers.set('ALLOCATION', {})
  await master.send(to, RecoverResources, { shares: second!, used: false })
  // The run waits for its master until the request times out.
  const waitMs = 5000
  await w.advance(waitMs - 1)
  assert.equal(told(), [])
  await w.advance(1)
  assert.equal(told().map(placed), [['f a']])
  await w.stop()
})

/** The frameworks have offers of 400 agents, with an interval of 10 ms. */
async function withManyOffers(frameworks = 100) {
  const { w, master, told } = await scene({ allocationIntervalMs: 10 })
  for (let i = 0; i < frameworks; i++) await master.send(to, AddFramework, frameworkOf(`f${i}`))
  await master.send(to, AddAgents, agentsOf(...Array.from({ length: 400 }, (_, i) => `a${i}`)))
  const pending = told().flat()
  /** Each of the next milliseconds, declines as many offers. Returns the sizes of new allocations. */
  const decline = async (count: number, ms: number) => {
    for (let i = 0; i < ms; i++) {
      const shares = pending.splice(0, count)
      await master.send(to, RecoverResources, { shares, used: false, answer_ms: 1 })
      await w.advance(1)
    }
    return told().map((shares) => shares.length)
  }
  // Each framework waits until its first decline.
  await decline(400, 1)
  await w.advance(9)
  pending.push(...told().flat())
  return { w, decline }
}

test('while declines pour in, the periodic run waits for most of them', async () => {
  const { w, decline } = await withManyOffers()
  assert.equal(await decline(10, 29), [])
  assert.equal(await decline(10, 1), [300])
  await w.stop()
})

test('with few frameworks, it waits only briefly', async () => {
  const { w, decline } = await withManyOffers(16)
  assert.equal(await decline(10, 14), [140])
  await w.stop()
})

test('the periodic run waits neither for a trickle of declines, nor when they have stopped', async () => {
  const { w, decline } = await withManyOffers()
  assert.equal(await decline(2, 10), [20])
  assert.equal(await decline(10, 10), [])
  assert.equal(await decline(0, 10), [100])
  await w.stop()
})

test("a declined agent is hidden for the filter's time, then offered again", async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a'))
  const [shares] = told()
  await master.send(to, RecoverResources, { shares: shares!, refuse_seconds: 5, used: false })
  await w.advance(5000)
  assert.equal(told(), [])
  await w.advance(INTERVAL_MS)
  assert.equal(told().map(placed), [['f a']])
  await w.stop()
})

test('REVIVE offers a declined agent at once', async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a'))
  const [shares] = told()
  await master.send(to, RecoverResources, { shares: shares!, refuse_seconds: 3600, used: false })
  await master.send(to, SuppressOffers, { framework_id: 'f', roles: [] })
  await w.advance(2 * INTERVAL_MS)
  assert.equal(told(), [])
  await master.send(to, ReviveOffers, { framework_id: 'f', roles: [] })
  assert.equal(told().map(placed), [['f a']])
  await w.stop()
})

test('a framework that does not listen gets no offers until it listens again', async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddFramework, { ...frameworkOf('f'), active: false })
  await master.send(to, AddAgents, agentsOf('a'))
  await w.advance(INTERVAL_MS)
  assert.equal(told(), [])
  await master.send(to, ActivateFramework, { framework_id: 'f' })
  const [shares] = told()
  assert.equal(placed(shares!), ['f a'])
  await master.send(to, UseResources, { shares: shares! })
  await master.send(to, DeactivateFramework, { framework_id: 'f' })
  await master.send(to, RecoverResources, { shares: shares!, used: true })
  await w.advance(INTERVAL_MS)
  assert.equal(told(), [])
  await w.stop()
})

test('an agent that grew is offered at once, an unchanged one is not', async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a', 'b'))
  const [shares] = told()
  await master.send(to, RecoverResources, { shares: shares!, used: false })
  const update = { agent_id: 'a', total: documents('cpus:2;mem:1024'), attributes: [] }
  await master.send(to, UpdateAgent, update)
  assert.equal(told(), [])
  await master.send(to, UpdateAgent, { ...update, total: documents('cpus:4;mem:1024') })
  assert.equal(told().map(placed), [['f a']], 'of b, which is free too, nothing has changed')
  await w.stop()
})

test('weights apply from the next run on', async () => {
  const { w, master, told } = await scene()
  const inRole = (id: string) => {
    const { framework, ...rest } = frameworkOf(id)
    return { ...rest, framework: { ...framework, roles: [`role-${id}`] } }
  }
  await master.send(to, AddFramework, inRole('f'))
  await master.send(to, AddFramework, inRole('g'))
  await master.send(to, UpdateWeights, { weights: { 'role-f': 3 } })
  await master.send(to, AddAgents, agentsOf('a', 'b', 'c', 'd'))
  const [shares] = told()
  assert.is(shares?.filter(({ framework_id }) => framework_id === 'f').length, 3)
  await w.stop()
})

test('a long run is split into slices: other messages are served in between, and changes apply at once', async () => {
  const base = world()
  const ports = base.ports('n')
  // Each look at the clock takes two milliseconds, so that a slice is a few looks long.
  let spentMs = 0
  const monotonic = () => {
    spentMs += 2
    return ports.clock.monotonic() + spentMs
  }
  const slow = { ...ports, clock: { ...ports.clock, monotonic } }
  const children = [child(allocator({ allocationIntervalMs: INTERVAL_MS }))]
  const node = await base.start('n', { children, ports: slow })
  const master = await base.probe(node, 'master')
  const ids = Array.from({ length: 100 }, (_, i) => `a${i}`)
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf(...ids))
  const first = master.take('ALLOCATION')
  assert.is(first.length, 1)
  const firstShares = (first[0]!.body as Payload<typeof Allocation>).shares
  assert.ok(firstShares.length < ids.length, `${firstShares.length} in the first slice`)
  await base.advance(10)
  assert.equal(master.take('ALLOCATION'), [], 'the master has not taken the first slice yet')
  await master.send(to, DeactivateFramework, { framework_id: 'f' })
  master.answers.set('ALLOCATION', {})
  await base.advance(6000)
  assert.equal(master.take('ALLOCATION'), [], 'the rest of the run knows that nobody listens')
  await master.send(to, ActivateFramework, { framework_id: 'f' })
  await base.advance(100)
  const rest = master
    .take('ALLOCATION')
    .map(({ body }) => (body as Payload<typeof Allocation>).shares)
  assert.ok(rest.length > 1)
  const seen = [firstShares, ...rest].flat().map(({ agent_id }) => agent_id)
  assert.equal([...seen].sort(), [...ids].sort(), 'each agent once')
  await base.stop()
})

test('with many frameworks, the shares of several slices go to the master together', async () => {
  const base = world()
  const ports = base.ports('n')
  let spentMs = 0
  const monotonic = () => ports.clock.monotonic() + ++spentMs
  const slow = { ...ports, clock: { ...ports.clock, monotonic } }
  const children = [child(allocator({ allocationIntervalMs: 60_000 }))]
  const sizesWith = async (frameworks: number) => {
    const name = `n${frameworks}`
    const own = { ...base.ports(name), clock: slow.clock }
    const master = await base.probe(await base.start(name, { children, ports: own }), 'master')
    master.answers.set('ALLOCATION', {})
    const send = (type, body) => master.send(pid('allocator', name), type, body)
    for (let i = 0; i < frameworks; i++) await send(AddFramework, frameworkOf(`f${i}`))
    await send(AddAgents, agentsOf(...Array.from({ length: 300 }, (_, i) => `a${i}`)))
    await base.advance(100)
    return master.take('ALLOCATION').map(({ body }) => body.shares.length)
  }
  const alone = await sizesWith(1)
  const many = await sizesWith(10)
  for (const sizes of [alone, many])
    assert.is(
      sizes.reduce((sum, size) => sum + size),
      300,
    )
  assert.ok(many[0] >= 3 * alone[0], `${many} against ${alone}`)
  assert.ok(many.length > 1, 'the first offers do not wait for the last')
  await base.stop()
})

test('a run makes at most about 8,000 offers before other messages are served', async () => {
  const { w, master, told } = await scene()
  await master.send(to, AddFramework, frameworkOf('f'))
  const ids = Array.from({ length: 8500 }, (_, i) => `a${i}`)
  await master.send(to, AddAgents, agentsOf(...ids))
  await w.advance(10)
  assert.equal(
    told().map(({ length }) => length),
    [8000, 500],
  )
  await w.stop()
})

test('after a failover with quotas, offers wait until most agents are back', async () => {
  const { w, master, told } = await scene()
  const quota_configs = [quotaConfig('q', 'cpus:1')]
  await master.send(to, Recover, { agents: 5, quota_configs })
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a', 'b', 'c'))
  await w.advance(10 * INTERVAL_MS)
  assert.equal(told(), [], '3 of 5 are back')
  await master.send(to, AddAgents, agentsOf('d'))
  const shares = told().flat()
  assert.is(shares.length, 4, 'the headroom for q is taken from one of them')
  await w.stop()
})

test('it does not wait for agents that are gone', async () => {
  const { w, master, told } = await scene()
  await master.send(to, Recover, { agents: 5, quota_configs: [quotaConfig('q', 'cpus:1')] })
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a', 'b'))
  await master.send(to, ExpectAgents, { agents: 4 })
  assert.equal(told(), [])
  await master.send(to, ExpectAgents, { agents: 3 })
  assert.is(told().flat().length, 2)
  await w.stop()
})

test('the allocator waits ten minutes for missing agents, and not at all without quotas', async () => {
  for (const [quota_configs, waits] of [
    [[quotaConfig('q', 'cpus:1')], true],
    [[], false],
  ] as const) {
    const { w, master, told } = await scene()
    await master.send(to, Recover, { agents: 5, quota_configs: [...quota_configs] })
    await master.send(to, AddFramework, frameworkOf('f'))
    await master.send(to, AddAgents, agentsOf('a', 'b'))
    assert.is(told().length, waits ? 0 : 1)
    await w.advance(600_000 - 1)
    assert.equal(told(), [])
    await w.advance(1)
    assert.is(told().length, waits ? 1 : 0)
    await w.stop()
  }
})

test('a quota applies from the next run on', async () => {
  const { w, master, told } = await scene()
  await master.send(to, UpdateQuota, { quota_configs: [quotaConfig('*', '', 'cpus:3')] })
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a', 'b'))
  const cpus = (shares: readonly Share[]) =>
    shares.flatMap(({ resources }) => resources.find(({ name }) => name === 'cpus')?.scalar ?? [])
  assert.equal(told().map(cpus), [[{ value: 2 }, { value: 1 }]])
  await master.send(to, UpdateQuota, { quota_configs: [quotaConfig('*')] })
  assert.equal(told(), [])
  await w.advance(INTERVAL_MS)
  assert.equal(told().map(cpus), [[{ value: 1 }]])
  await w.stop()
})

test('only agents on hosts of the whitelist are offered', async () => {
  const { w, master, told } = await scene()
  await master.send(to, UpdateWhitelist, { hostnames: ['a'] })
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddAgents, agentsOf('a', 'b'))
  assert.equal(told().map(placed), [['f a']])
  await w.advance(INTERVAL_MS)
  assert.equal(told(), [])
  await master.send(to, UpdateWhitelist, {})
  await w.advance(INTERVAL_MS)
  assert.equal(told().map(placed), [['f b']])
  await w.stop()
})

const unavailability = { start: { nanoseconds: 1 } }

test('frameworks with resources on an agent get one inverse offer before its maintenance', async () => {
  const { w, master, asked } = await scene()
  await master.send(to, AddFramework, frameworkOf('f'))
  await master.send(to, AddFramework, { ...frameworkOf('silent'), active: false })
  const [a, b] = agentsOf('a', 'b').agents
  const used = [
    { framework_id: 'silent', role: '*', agent_id: 'b', resources: documents('cpus:1') },
  ]
  await master.send(to, AddAgents, { agents: [a!, { ...b!, used, unavailability }] })
  assert.equal(asked(), ['f b'], 'it was offered b')
  await master.send(to, UpdateUnavailability, { agents: [{ agent_id: 'a', unavailability }] })
  assert.equal(asked(), ['f a'])
  await w.advance(5 * INTERVAL_MS)
  assert.equal(asked(), [])
  await w.stop()
})

// AddAgentWithUnknownFrameworkAndMaintenance (MESOS-10109)
test('frameworks that are not yet known get their inverse offers when they subscribe', async () => {
  const { w, master, asked } = await scene()
  const [agent] = agentsOf('a').agents
  const used = [{ framework_id: 'f', role: '*', agent_id: 'a', resources: documents('cpus:1') }]
  await master.send(to, AddAgents, { agents: [{ ...agent!, used, unavailability }] })
  assert.equal(asked(), [])
  await master.send(to, AddFramework, frameworkOf('f'))
  assert.equal(asked(), ['f a'])
  await w.stop()
})

test('a framework that answered is asked again when its filter ends, or after REVIVE', async () => {
  const { w, master, asked } = await scene()
  const inverse_offers = [{ framework_id: 'f', agent_id: 'a' }]
  await master.send(to, AddFramework, frameworkOf('f'))
  const [agent] = agentsOf('a').agents
  await master.send(to, AddAgents, { agents: [{ ...agent!, unavailability }] })
  assert.equal(asked(), ['f a'])
  await master.send(to, UpdateInverseOffer, { inverse_offers, refuse_seconds: 5 })
  await w.advance(4999)
  assert.equal(asked(), [])
  await w.advance(2 * INTERVAL_MS)
  assert.equal(asked(), ['f a'])
  await master.send(to, UpdateInverseOffer, { inverse_offers, refuse_seconds: 3600 })
  await master.send(to, ReviveOffers, { framework_id: 'f', roles: [] })
  assert.equal(asked(), ['f a'])
  await master.send(to, UpdateUnavailability, { agents: [{ agent_id: 'a' }] })
  await master.send(to, UpdateInverseOffer, { inverse_offers })
  await w.advance(2 * INTERVAL_MS)
  assert.equal(asked(), [], 'there is no maintenance any more')
  await w.stop()
})

test('an invalid option is refused by name', () => {
  assert.throws(() => allocator({ allocationIntervalMs: 0 }), /allocationIntervalMs/)
})

test.run()
