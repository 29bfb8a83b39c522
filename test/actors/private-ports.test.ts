/** Which ports are private by default, and which stay open after an upgrade from 0.9.0. */
import { documentOf } from '../../actors/gateway/marathon/app-definition.ts'
import { mergedDocument } from '../../actors/gateway/marathon/service-documents.ts'
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { FetchVariable, StoreVariable } from '../../protocol/state/index.ts'
import { featuresInOffer } from '../../protocol/v1/agent.ts'
import { schedulerStateId } from '../../protocol/work/backups.ts'
import { pid } from '../../src/runtime/index.ts'
import { missingFeature, missingInOffer } from '../../src/workloads/fit/features.ts'
import { withOpenPortsOf } from '../../src/workloads/import/compose/ports.ts'
import { ports, privatePorts } from '../../src/workloads/network.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('private ports')

function privateAmong(document): string[] {
  const read = ports.read(document.ports)
  assert.ok(read.ok)
  return privatePorts({ ...document, ports: read.value })
}

test('a forwarded port is private, unless it is a fixed port of the host or says otherwise', () => {
  const all = {
    mapped: { to: 80 },
    udp: { to: 53, protocol: 'udp' },
    free: 0,
    named: { service: 81 },
    fixed: 31_000,
    fixedMapped: { host: 31_001, to: 82 },
    open: { to: 83, private: false },
    closed: { host: 31_002, private: true },
  }
  assert.equal(privateAmong({ ports: all }), ['mapped', 'udp', 'free', 'named', 'closed'])
  for (const network of [{ net: 'bridge' }, { net: 'lan' }, { all_ports: true }])
    assert.equal(privateAmong({ ...network, ports: ['http'] }), ['http'])
})

test("a port in the host's network is left to the host's firewall", () => {
  const all = { free: 0, named: { service: 80 }, closed: { private: true } }
  assert.equal(privateAmong({ ports: all }), ['closed'])
})

test('private_ports decides for the free ports that do not', () => {
  const all = { free: 0, fixed: 31_000, open: { private: false }, closed: { private: true } }
  assert.equal(privateAmong({ ports: all, private_ports: true }), ['free', 'closed'])
  assert.equal(privateAmong({ ports: all, private_ports: false, net: 'bridge' }), ['closed'])
})

test('an agent without names closes ports, unless it is of 0.9.0', () => {
  const former = [{ name: 'names', missing: 'start it with --names' }]
  const present = [...former, { name: 'private_ports' }]
  const lacks = (features) => [
    missingFeature({ features }, ['private_ports']) !== undefined,
    missingInOffer(featuresInOffer(features), ['private_ports']) !== undefined,
  ]
  assert.equal(lacks(present), [false, false])
  assert.equal(lacks(former), [true, true])
  assert.equal(lacks([{ name: 'names' }]), [false, false])
  assert.equal(lacks([{ name: 'private_ports', missing: 'it needs nft' }]), [true, true])
})

const appWith = (...portMappings) => ({
  id: '/web',
  cmd: 'serve',
  networks: [{ mode: 'container/bridge' }],
  container: { portMappings },
})
const http = { name: 'http', containerPort: 80, hostPort: 0 }

test('a port of Marathon is opened by a fixed hostPort or a label', () => {
  const app = appWith(
    http,
    { name: 'fixed', containerPort: 81, hostPort: 31_000 },
    { name: 'open', containerPort: 82, labels: { MESETA_PRIVATE: 'false' } },
  )
  assert.equal(privateAmong(documentOf(app, undefined)), ['http'])
})

test("a change of an app's ports keeps those open that are", () => {
  const present = appWith(http)
  const stored = { http: { host: 0, to: 80, private: false } }
  const document = { ...documentOf(present, undefined), update: {}, ports: stored }
  const changed = (...mappings) =>
    privateAmong(mergedDocument({ document } as never, present, appWith(...mappings), false))
  assert.equal(changed(http, { name: 'admin', containerPort: 81 }), ['admin'])
  assert.equal(changed({ ...http, labels: { MESETA_PRIVATE: 'true' } }), ['http'])
})

test('a service of Compose from before private ports keeps its stored ports', () => {
  const present = { ports: { tcp80: { to: 80, private: false } } }
  assert.equal(withOpenPortsOf(present, { ports: { tcp80: { to: 80, private: true } } }), present)
})

const db = { command: 'sleep infinity', ports: { sql: { to: 5432 }, fixed: 31_007 } }
const nightly = { command: 'true', schedule: '0 3 * * *', net: 'bridge', ports: ['admin'] }
const portsOfDb = (isPrivate: boolean) => ({
  sql: { host: 0, to: 5432, private: isPrivate },
  fixed: 31_007,
})

async function storedPorts(w) {
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'db' } })
  const { get_job } = await w.call({ type: 'GET_JOB', get_job: { name: 'nightly' } })
  return [get_service.document.ports, get_job.document.ports]
}

async function newLeader(w) {
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
}

/** Gives the next leader the records as 0.9.0 writes them. */
async function upgrade(w) {
  const state = pid(schedulerStateId, 's1')
  const probe = await w.world.probe(w.nodes.get('s1'))
  const asFormer = (key, value) => {
    if (key === 'private' || key === 'format') return undefined
    return key === 'admin' && typeof value === 'object' ? 0 : value
  }
  for (const name of ['service/db', 'job/nightly']) {
    const { version, value } = (await probe.ask(state, FetchVariable, { name })).value
    const former = JSON.parse(JSON.stringify(unpack(value), asFormer))
    await probe.ask(state, StoreVariable, { name, version, value: pack(former) })
  }
  await newLeader(w)
}

test('new documents stay private under the next leader, and those of 0.9.0 stay open', async () => {
  const w = await WorkWorld.start()
  const work = { service: { db }, job: { nightly } }
  await w.apply(work)
  await newLeader(w)
  assert.equal(await storedPorts(w), [portsOfDb(true), { admin: { host: 0, private: true } }])

  await upgrade(w)
  assert.equal(await storedPorts(w), [portsOfDb(false), { admin: 0 }])
  const plan = await w.call({ type: 'APPLY_WORK', apply_work: { work, plan: true } })
  assert.equal(
    plan.apply_work.changes.map(({ change }) => change),
    ['none', 'none'],
  )
  const { error } = await w.call({ type: 'APPLY_WORK', apply_work: { work } })
  assert.match(error.message, /keep it as it is: +private = false in ports.sql\n/)
  assert.match(error.message, /keep it as it is: +private_ports = false\n/)

  const { changes } = (
    await w.call({
      type: 'APPLY_WORK',
      apply_work: {
        work: {
          service: { db: { ...db, ports: portsOfDb(false) } },
          job: { nightly: { ...nightly, private_ports: false } },
        },
      },
    })
  ).apply_work
  assert.equal(
    changes.map(({ change }) => change),
    ['none', 'none'],
  )
  const { version, former_defaults } = await w.service('db')
  assert.equal([version, former_defaults], [1, undefined])
  await w.stop()
})

test.run()
