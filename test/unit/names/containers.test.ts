import { spawnSync } from 'node:child_process'
import packets from 'dns-packet'
import { containerNamesOf } from '../../../actors/scheduler/placement/launch/container-names.ts'
import { allPortsOf, staleAllPortsFlows } from '../../../src/names/all-ports.ts'
import { containerHosts, hostsIn } from '../../../src/names/hosts-file.ts'
import type { Resident } from '../../../src/names/residents.ts'
import { withDnsSettings } from '../../../src/names/resolv-conf.ts'
import { allPortsRules, wholeRules } from '../../../src/names/rules.ts'
import { Zone } from '../../../src/names/zone.ts'
import { service } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('names: containers with a network of their own')
const range = '240.86.0.0/16'
const default_roles = ['*', 'services']

function resident(last: number, more: Partial<Resident> = {}): Resident {
  const place = { address: `10.87.0.${last}`, gateway: '10.87.0.1' }
  return { bootId: '', ...place, domain: 'shop.meseta.internal', names: [], ...more }
}
const ofWeb = (last: number, more = {}) =>
  resident(last, { all_ports: { task_id: `t${last}`, service: 'shop/web' }, ...more })
const task = (last: number, more = {}) => ({ id: `t${last}`, weight: 0, current: true, ...more })

/** The tasks of each instance of `shop/web`, and the containers on this host. */
function led(instances: ReturnType<typeof task>[][], residents: Resident[]) {
  const entries = [
    { service: 'shop/web', position: 2 },
    ...instances.map((tasks, index) => ({
      service: 'shop/web',
      index,
      position: 10 + index,
      tasks,
    })),
  ]
  return allPortsOf({ entries, default_roles }, residents, range)
}
const behind = (all: ReturnType<typeof led>, position: number) =>
  all.get(`240.86.0.${position}`)?.map(({ address }) => address)

test('all ports lead to the ready instances of this host, else to those that are not ready', () => {
  const here = [ofWeb(5), ofWeb(6)]
  const elsewhere = [task(7, { weight: 1 })]
  assert.equal(behind(led([[task(5)], [task(6)], elsewhere], here), 2), ['10.87.0.5', '10.87.0.6'])
  const mixed = led([[task(5)], [task(6, { weight: 1 })], elsewhere], here)
  assert.equal(
    [2, 10, 12].map((position) => behind(mixed, position)),
    [['10.87.0.6'], ['10.87.0.5'], undefined],
  )
})

test('a task that is being replaced gets connections only while it is the last one', () => {
  const tasks = [[task(5, { current: false }), task(6)]]
  const before = led(tasks, [ofWeb(5)])
  const after = led(tasks, [ofWeb(5), ofWeb(6)])
  assert.equal([behind(before, 2), behind(after, 2)], [['10.87.0.5'], ['10.87.0.6']])
  assert.match(String(staleAllPortsFlows(before, after)), '240.86.0.2,--reply-src,10.87.0.5')
})

test("a container of another role cannot take a task's traffic", () => {
  assert.is(led([[task(5)]], [ofWeb(5, { domain: 'lab.meseta.internal' })]).size, 0)
})

const hasNft = spawnSync('unshare', ['--net', 'nft', 'list', 'tables']).status === 0

const withNft = test.skipIf(!hasNft && 'this needs root and nft')

withNft('the kernel takes the rules, and each set replaces the last', () => {
  const layout = { table: 'meseta_test', range, dns: { udp: 1053, tcp: 1054 }, bridges: [] }
  const shared = led([[task(5, { weight: 5 })], [task(6, { weight: 95 })]], [ofWeb(5), ofWeb(6)])
  const steps = [led([[task(4)]], [ofWeb(4)]), shared].map((all) =>
    allPortsRules(layout.table, all),
  )
  const script = 'for rules; do echo "$rules" | nft -f - || exit; done; nft list ruleset'
  const all = [wholeRules(layout, new Map()), ...steps]
  const { stdout, stderr } = spawnSync('unshare', ['--net', 'sh', '-c', script, 'sh', ...all])
  assert.is(String(stderr), '')
  assert.match(
    String(stdout),
    /240\.86\.0\.2 dnat .* 0-4999 : 10\.87\.0\.5, 5000-99999 : 10\.87\.0\.6/,
  )
  assert.not.match(String(stdout), '10.87.0.4')
})

const zone = new Zone(
  {
    default_roles,
    entries: [
      { service: 'shop/web', position: 2, aliases: ['www.example.org', 'front'] },
      { service: 'shop/web', index: 0, position: 3, tasks: [task(5)] },
      { service: 'shop/web', index: 1, position: 4, tasks: [task(6)] },
      { service: 'shop/my_admin', position: 5, aliases: ['front'] },
      { service: 'shop/my_admin', index: 0, position: 6, tasks: [task(7)] },
      { service: 'shop/stopped', position: 7, aliases: ['front'] },
      { service: 'db', position: 8 },
    ],
  },
  range,
)
const job = resident(9, { all_ports: { task_id: 't9', job: 'setup' }, names: ['setup'] })
const hosts = () => hostsIn('127.0.0.1 localhost\n127.0.1.1 box web\n10.0.0.9 nas # in the hall\n')

function lookUp(name: string, client?: Resident, type = 'A', id = 0): string {
  const query = { type: 'query', id, questions: [{ name, type }] }
  const answer = zone.answer(query, { client, residents: [job], hosts })
  if (answer === undefined) return 'forwarded'
  const { rcode, answers } = packets.decode(answer)
  return rcode === 'NOERROR' ? answers.map(({ data }) => data).join() : rcode
}

test('a container gets the short names of its role, with dots and underscores', () => {
  for (const name of ['web', 'WWW.example.org']) assert.is(lookUp(name, resident(8)), '240.86.0.2')
  assert.is(lookUp('my_admin', resident(8)), '240.86.0.5')
  assert.is(lookUp('db', resident(8, { domain: 'services.meseta.internal' })), '240.86.0.8')
  assert.is(lookUp('www.example.org', resident(8), 'AAAA'), '')
})

test('an alias hides nothing from other roles, and no record but addresses', () => {
  const other = resident(8, { domain: 'meseta.internal' })
  for (const name of ['www.example.org', 'web.shop', 'setup'])
    assert.is(lookUp(name, other), 'forwarded')
  assert.is(lookUp('www.example.org', resident(8), 'MX'), 'forwarded')
})

test('the names of its service lead a container with all ports to itself', () => {
  for (const name of ['web', 'web-0', 'www.example.org', 'web.shop.meseta.internal'])
    assert.is(lookUp(name, ofWeb(5)), '10.87.0.5', name)
  assert.is(lookUp('web-1', ofWeb(5)), '240.86.0.4')
})

test('a shared alias leads to all its services that run, each first in turn', () => {
  assert.is(lookUp('front.shop.meseta.internal', undefined, 'A', 0), '240.86.0.5,240.86.0.2')
  assert.is(lookUp('front.shop.meseta.internal', undefined, 'A', 1), '240.86.0.2,240.86.0.5')
  const ofMember = [0, 1].map((id) => lookUp('front', ofWeb(5), 'A', id))
  assert.equal(ofMember, ['240.86.0.5,240.86.0.2', '240.86.0.2,240.86.0.5'])
})

test('a job has its name on its host', () => {
  assert.is(lookUp('setup', ofWeb(5)), '10.87.0.9')
  assert.is(lookUp('setup.shop.meseta.internal'), '10.87.0.9')
})

test("the host's own names come after services, and lead to the host", () => {
  const found = ['web', 'box', 'nas', 'localhost'].map((name) => lookUp(name, job))
  assert.equal(found, ['240.86.0.2', '10.87.0.1', '10.0.0.9', 'forwarded'])
})

const host = { name: 'box', text: '127.0.0.1 localhost\n127.0.1.1 box.lan box\n10.0.0.9 nas\n' }
const bridged = { host, address: '10.87.0.5', gateway: '10.87.0.1' }

test("behind a bridge, the host's name leads to the host, or to a container that has it too", () => {
  assert.is(containerHosts({ host }), host.text)
  assert.is(containerHosts(bridged), host.text.replace('127.0.1.1', '10.87.0.5'))
  assert.is(
    containerHosts({ ...bridged, hostname: 'web' }),
    `10.87.0.5 web\n${host.text.replace('127.0.1.1', '10.87.0.1')}`,
  )
  const joined = { name: 'box', text: '127.0.0.1 localhost box\n' }
  assert.is(containerHosts({ ...bridged, host: joined }), '127.0.0.1 localhost\n10.87.0.5 box\n')
})

test("extra hosts replace the host's lines, and host.docker.internal comes with all ports", () => {
  const extra = [{ name: 'nas', address: 'host-gateway' }]
  assert.is(hostsIn(containerHosts({ host, extra })).get('nas'), '127.0.0.1')
  assert.not.match(containerHosts({ ...bridged, extra }), '10.0.0.9')
  const own = { hostname: 'mail', domainname: 'example.org', asksResolver: true }
  assert.equal(Object.fromEntries(hostsIn(containerHosts({ ...bridged, extra, ...own }))), {
    'mail.example.org': '10.87.0.5',
    mail: '10.87.0.5',
    nas: '10.87.0.1',
    'host.docker.internal': '10.87.0.1',
  })
})

test("dns and dns_search replace the host's settings, but not the domain of the role", () => {
  const usual = 'nameserver 240.86.0.1\nsearch shop.meseta.internal lan\noptions edns0\n'
  assert.is(
    withDnsSettings(usual, [], ['corp.test']),
    'nameserver 240.86.0.1\noptions edns0\nsearch shop.meseta.internal corp.test\n',
  )
  assert.is(
    withDnsSettings('nameserver ::1\nsearch lan\n', ['10.0.0.2'], []),
    'nameserver 10.0.0.2\n',
  )
})

function namesOf(given: object, group: object = { name: 'shop/my_web' }) {
  const read = service.read({ image: 'docker://nginx', ...given })
  if (!read.ok) return read.error.map(({ problem }) => problem).join()
  const template = read.value
  return containerNamesOf({
    group,
    pendingTask: { index: 2 },
    taskId: 't',
    template,
    task: template,
  })
}

test('with all ports, a container is named after its instance; without, it stays as it is', () => {
  assert.equal(namesOf({ net: 'bridge' }), {})
  assert.equal(namesOf({ all_ports: true }), {
    hostname: 'my-web-2',
    names: { all_ports: { task_id: 't', service: 'shop/my_web' } },
  })
  assert.equal(namesOf({ all_ports: true, hostname: 'a' }, { name: 'shop/set-up-12', run: 12 }), {
    hostname: 'a',
    names: { all_ports: { task_id: 't', job: 'set-up' } },
  })
})

test('a document says what is wrong with its names', () => {
  const problems = [
    [{ all_ports: true, net: 'host' }, /needs the network bridge/],
    [{ hostname: 'a\nb' }, /must be a host name/],
    [{ hostname: 'a'.repeat(65) }, /more than 64/],
    [{ hostname: 'a', image: undefined, command: 'true' }, /has hostname, but no image/],
    [{ domainname: 'example.org' }, /add hostname/],
    [{ extra_hosts: { db: ['::1', 'nas'] } }, /neither an IP address nor host-gateway: nas/],
    [{ dns: 'host-gateway' }, /not an IP address/],
  ] as const
  for (const [given, problem] of problems) assert.match(namesOf(given), problem)
})

test.run()
