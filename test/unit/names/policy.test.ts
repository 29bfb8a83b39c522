import { spawnSync } from 'node:child_process'
import { bridgeRules } from '../../../src/names/policy/bridge-rules.ts'
import { emptyTable, tableChanges } from '../../../src/names/policy/nft-table.ts'
import { peersOf } from '../../../src/names/policy/peers.ts'
import { withRefusals } from '../../../src/names/policy/refusals.ts'
import { policyRules } from '../../../src/names/policy/rules.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('names: the network policy')
const HERE = '10.0.0.1'
const THERE = '10.0.0.2'
const teams = [
  { service: '@team lab', team: 'lab', uid: 1001 },
  { service: '@team shop', team: 'shop', uid: 1002 },
]

/** The entries of a team's service with one TCP port. */
function service(name: string, endpoint = {}, policy = {}) {
  const ports = [{ protocol: 'tcp', host_port: 31_000 }]
  return [
    { service: name, team: name.split('/')[0], policy },
    { service: name, index: 0, endpoints: [{ task_id: 'id', address: THERE, ports, ...endpoint }] },
  ]
}

const plain = (role: string, more = {}) => ({ role, attachments: [], ...more })
function contained(role: string, address: string, more = {}) {
  const link = {
    bridge: 'meseta0',
    device: `veth${address.split('.')[3]}`,
    gateways: ['10.87.0.1'],
  }
  return { role, attachments: [{ addresses: [address], ...link }], ...more }
}

function peers(entries, tasks = [], more = {}) {
  const table = { revision: '', default_roles: ['services'], entries: [...teams, ...entries] }
  const isLocal = (address: string) => [HERE, '172.17.0.1'].includes(address)
  return peersOf(table, { tasks, residents: [], relays: [], isLocal, ...more })
}

const tableOf = (...given: Parameters<typeof peers>) =>
  policyRules(peers(...given), '240.86.0.0/16')?.table

/** The role that owns each closed place. */
const closed = (...given: Parameters<typeof peers>) =>
  Object.fromEntries(
    [...peers(...given).receivers].flatMap(([key, { peer }]) =>
      peer === undefined || peer.open ? [] : [[key, peer.role]],
    ),
  )

test('a host has no rules while every port is open', () => {
  const open = service('lab/db', {}, { open: true })
  assert.is(tableOf(open, [contained('shop', '10.87.0.2')]), undefined)
})

test("a port is closed at all addresses of its host, except those that the sender's host has too", () => {
  const host_addresses = [THERE, 'fd00:0::2', '172.17.0.1']
  assert.equal(closed([...service('lab/db'), { service: `@addresses ${THERE}`, host_addresses }]), {
    '10.0.0.2 . tcp . 31000': 'lab',
    'fd00::2 . tcp . 31000': 'lab',
  })
})

test('the relay to an IPv6 host is as closed as the port behind it', () => {
  const from = { address: '240.86.0.1', port: 40_000 }
  const to = { address: 'fd00::2', port: 31_000 }
  const relays = [{ protocol: 'tcp', from, to }]
  const all = closed(service('lab/db', { address: 'fd00::2' }), [], { relays })
  assert.is(all['240.86.0.1 . tcp . 40000'], 'lab')
})

test("a task's own policy holds until the table knows its service", () => {
  const policy = { service: 'lab/db', ports: [{ protocol: 'udp', host_port: 31_005 }] }
  const task = plain('lab', { policy })
  assert.equal(closed([], [task]), { 'udp . 31005': 'lab' })
  assert.equal(closed(service('lab/db', {}, { open: true }), [task]), {})
})

test("a task does not get another role's policy by naming its service", () => {
  const task = contained('shop', '10.87.0.2', { policy: { service: 'lab/db' } })
  assert.is(closed(service('lab/db'), [task])['10.87.0.2'], 'shop')
})

test('a task that reuses an address or a port does not inherit the rules of its last owner', () => {
  const ended = service('lab/db', { address: HERE, inner_address: '10.87.0.2' })
  const policy = { ports: [{ protocol: 'tcp', host_port: 31_000 }] }
  const tasks = [contained('services', '10.87.0.2'), plain('shop', { policy })]
  assert.equal(closed(ended, tasks), { 'tcp . 31000': 'shop' })
  assert.is(peers(ended, tasks).containers[0].sender, undefined)
})

test("a shared user reaches what its tasks may, and everything beside an operator's task", () => {
  const rolesOf = (uid: number, ...roles: string[]) =>
    peers(
      [],
      roles.map((role) => plain(role, { uid })),
    )
      .users.get(uid)
      ?.map(({ role }) => role)
  assert.equal(rolesOf(500, 'shop/blog', 'lab'), ['lab', 'shop/blog'])
  assert.is(rolesOf(500, 'lab', 'services'), undefined)
  assert.equal(rolesOf(1001, 'services'), ['lab'])
})

test('a container that is only a resident has the team of its domain', () => {
  const residents = [{ address: '10.87.0.2', domain: 'blog.shop.meseta.internal' }]
  assert.equal(peers([], [], { residents }).containers[0].sender, { role: 'shop', team: 'shop' })
})

test('among 1,000 services, a new port adds two elements', () => {
  const services = (count: number) =>
    Array.from({ length: count }, (_, index) =>
      service(`${teams[index % 2].team}/s${index}`, {
        ports: [{ protocol: 'tcp', host_port: 20_000 + index }],
      }),
    ).flat()
  const changes = tableChanges('inet t', tableOf(services(1000)), tableOf(services(1001)))
  const added = /^(add element inet t \w+ \{ 10\.0\.0\.2 \. tcp \. 21000 \}\n){2}$/
  assert.match(changes, added)
})

test('refusals get the names of their service and sender, and are forgotten after ten minutes', () => {
  const all = peers(service('lab/db'))
  const { classes } = policyRules(all, undefined)
  const [shop] = [...classes].find(([, names]) => names.includes('shop'))
  const listed = `elements = { 0x${shop.toString(16)} . 10.0.0.2 . 6 . 31000 expires 12s40ms }`
  const known = withRefusals([], listed, { ...all, classes }, 50_000)
  assert.equal(known, [{ service: 'lab/db', from: 'shop', atMs: 47_000 }])
  assert.equal(withRefusals(known, '', { ...all, classes }, 647_000), [])
})

const hasNft = spawnSync('unshare', ['--net', 'nft', 'list', 'ruleset']).status === 0

test.skipIf(!hasNft && 'it needs root and nft')(
  'changes lead to the same tables as a fresh load',
  () => {
    const internal = { policy: { project: { internal: true } } }
    const states = [
      peers(service('lab/db'), [contained('vault', '10.87.0.2', internal)]),
      peers(service('shop/db', { address: 'fd00::2' }), [contained('lab', '10.87.0.2')]),
      peers(service('lab/db', { address: HERE }), [contained('shop/blog', '10.87.0.3')]),
    ].map((each) => ({
      inet: policyRules(each, undefined).table,
      bridge: bridgeRules(each),
    }))
    const listed = (...steps: typeof states) => {
      const loads = steps.flatMap((state, at) =>
        Object.entries(state).map(([family, table]) => {
          const changes = tableChanges(`${family} t`, steps[at - 1]?.[family] ?? emptyTable, table)
          return `nft -f - <<'END'\nadd table ${family} t\n${changes}END\n`
        }),
      )
      // Administrators save the listing, and their hosts load it at the next boot.
      const reload = '{ echo flush ruleset; nft list ruleset; } | nft -f -'
      const script = `set -e\n${loads.join('')}${reload}\nnft list ruleset`
      const { status, stdout, stderr } = spawnSync('unshare', ['--net', 'sh', '-c', script])
      assert.is(status, 0, String(stderr))
      return String(stdout)
        .split(/[\s,]+/)
        .sort()
    }
    assert.equal(listed(...states), listed(states[2]))
  },
)

test.run()
