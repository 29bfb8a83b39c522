/** Networks of tasks, by the plugins that Debian has, in a network of the test's own. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NetworkInfo } from '../../protocol/v1/container.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { dockerArchive } from '../support/image.ts'
import { imagesProblem, programProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('container networks')
const slow = { timeoutMs: 180_000 }
const withNetworks = test.skipIf(imagesProblem() ?? programProblem('/usr/lib/cni/bridge'))

const configs = temporaryDirectory('networks')
const leases = join(configs, 'leases')
const ipam = { type: 'host-local', dataDir: leases, ranges: [[{ subnet: '10.99.0.0/24' }]] }
const plugins = [
  { type: 'bridge', bridge: 'test0', isGateway: true, ipMasq: true, ipam },
  { type: 'portmap', capabilities: { portMappings: true } },
]
writeFileSync(
  join(configs, 'own.conflist'),
  JSON.stringify({ cniVersion: '0.4.0', name: 'own', plugins }),
)
// Plugins that know nothing of addresses.
writeFileSync(
  join(configs, 'deaf.conf'),
  JSON.stringify({ cniVersion: '0.4.0', name: 'deaf', type: 'loopback' }),
)
// A plugin that changes no network.
const result = { ips: [{ address: '192.0.2.2/24' }], dns: { nameservers: ['192.0.2.53'] } }
writeFileSync(
  join(configs, 'scripted'),
  `#!/bin/sh\ncat > ${configs}/input.$CNI_COMMAND; echo '{ a log' >&2; echo '${JSON.stringify(result)}'\n`,
  { mode: 0o755 },
)
writeFileSync(
  join(configs, 'scripted.conf'),
  JSON.stringify({ cniVersion: '1.0.0', name: 'scripted', type: 'scripted' }),
)
const options = {
  network_cni_config_dir: configs,
  network_cni_plugins_dir: `${configs}:/usr/lib/cni`,
}

let lab: ContainerLab
test.before(async () => {
  lab = await ContainerLab.start(options, true)
})
test.after(async () => {
  await lab.stop()
})

const joined = (...network_infos: NetworkInfo[]): Partial<TaskInfo> => ({
  container: { type: 'MESOS', network_infos },
})
const output = ({ sandbox }: LabTask) => readFileSync(join(sandbox, 'stdout'), 'utf8')
const leased = () =>
  (existsSync(leases) ? readdirSync(join(leases, 'own')) : []).filter((name) => /^\d/.test(name))

/** A line that prints what a server says. It may not listen yet. */
const ask = (place: string) =>
  `perl -MIO::Socket::INET -e 'for (1 .. 100) { $s = IO::Socket::INET->new("${place}") and last; select undef, undef, undef, 0.05 } print <$s>'`

withNetworks(
  'health checks reach a server that listens on loopback in a separate network',
  slow,
  async () => {
    const server = `require("http").createServer(({ httpVersion, url }, response) => {
      response.writeEarlyHints({ link: "</a>; rel=preload" })
      response.writeHead(httpVersion === "1.1" && url === "/%41?q=SELECT%201" ? 204 : 426).end()
    }).listen(80, "127.0.0.1")`
    const script = `exec ${process.execPath} -e '${server}'`
    const often = { delay_seconds: 0, interval_seconds: 0.1 }
    const health_check = {
      ...often,
      type: 'HTTP',
      http: { port: 80, path: '/%41?q=SELECT 1' },
    } as const
    const check = { ...often, type: 'TCP', tcp: { port: 81 } } as const
    const task = await lab.run('well', script, { ...joined({ name: 'none' }), health_check, check })
    await until(() => task.statuses.at(-1)?.healthy, { what: 'its health' })
    const isClosed = () => task.statuses.at(-1)?.check_status?.tcp?.succeeded === false
    await until(isClosed, { what: 'the closed port' })
    task.kill()
    await task.ended()
  },
)

withNetworks('a task without a network has loopback alone', slow, async () => {
  const task = await lab.run('none', 'ls /proc/sys/net/ipv4/conf', joined({ name: 'none' }))
  assert.is((await task.ended()).state, 'TASK_FINISHED')
  assert.equal(output(task).trim().split('\n'), ['all', 'default', 'lo'])
  assert.not.match(readFileSync('/proc/self/mountinfo', 'utf8'), lab.directory)
})

withNetworks(
  'tasks have an address, and a port of the host leads to one of theirs',
  slow,
  async () => {
    const port_mappings = [{ host_port: 31_080, container_port: 80 }]
    const serve =
      '$s = IO::Socket::INET->new(Listen => 5, LocalPort => 80) or die $!; while ($c = $s->accept) { print $c "served\\n"; close $c }'
    const server = await lab.run(
      'server',
      `exec perl -MIO::Socket::INET -e '${serve}'`,
      joined({ name: 'own', port_mappings }),
    )
    await server.running()
    const status = server.statuses.at(-1)?.container_status
    const address = status?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address ?? ''
    assert.match(address, /^10\.99\.0\.\d+$/)
    const client = await lab.run('client', ask(`${address}:80`), joined({ name: 'own' }))
    await client.ended()
    assert.is(output(client), 'served\n')
    assert.is(lab.onHost('sh', '-c', ask('10.99.0.1:31080')), 'served\n')
    server.kill()
    await server.ended()
    assert.equal(leased(), [])
    assert.not.match(lab.onHost('iptables', '-t', 'nat', '-S'), /31080/)
  },
)

withNetworks('one port of the host leads to a task for both UDP and TCP', slow, async () => {
  const port_mappings = ['udp', 'tcp'].map((protocol) => ({
    host_port: 31_053,
    container_port: 53,
    protocol,
  }))
  const serve =
    '$| = 1; $u = IO::Socket::INET->new(Proto => "udp", LocalPort => 53); $t = IO::Socket::INET->new(Listen => 5, LocalPort => 53); print "ready\\n"; $u->recv($_, 99); $u->send("udp\\n"); print { $c = $t->accept } "tcp\\n"; close $c; sleep 600'
  const script = `exec perl -MIO::Socket::INET -e '${serve}'`
  const server = await lab.run('udp', script, joined({ name: 'own', port_mappings }))
  await server.running()
  await until(() => output(server) === 'ready\n', { what: 'the server' })
  const datagram =
    '$s = IO::Socket::INET->new(Proto => "udp", PeerAddr => "10.99.0.1:31053"); $s->send("?"); $s->recv($_, 99); print'
  assert.is(lab.onHost('perl', '-MIO::Socket::INET', '-e', datagram), 'udp\n')
  assert.is(lab.onHost('sh', '-c', ask('10.99.0.1:31053')), 'tcp\n')
  server.kill()
  await server.ended()
  assert.not.match(lab.onHost('iptables', '-t', 'nat', '-S'), /31053/)
})

withNetworks(
  'a plugin may log, names the name servers, and gets its result back',
  slow,
  async () => {
    const task = await lab.run('named', 'cat /etc/resolv.conf', joined({ name: 'scripted' }))
    const { state, message } = await task.ended()
    assert.is(state, 'TASK_FINISHED', message)
    assert.is(output(task), 'nameserver 192.0.2.53\n')
    assert.equal(JSON.parse(readFileSync(join(configs, 'input.DEL'), 'utf8')).prevResult, result)
  },
)

withNetworks('tasks of a group share one network and its address', slow, async () => {
  const wanted = { name: 'own', ip_addresses: [{ ip_address: '10.99.0.50' }] }
  const serve =
    '$s = IO::Socket::INET->new(Listen => 5, LocalAddr => "127.0.0.1:80") or die $!; $c = $s->accept; print $c "served\\n"'
  const tasks = lab.group(
    'pod',
    { type: 'MESOS', network_infos: [wanted] },
    { served: `perl -MIO::Socket::INET -e '${serve}'`, asked: ask('127.0.0.1:80') },
  )
  for (const task of tasks) {
    const { state, message, container_status } = await task.ended()
    assert.is(state, 'TASK_FINISHED', message)
    const [info] = container_status?.network_infos ?? []
    assert.equal(info?.ip_addresses, [{ protocol: 'IPv4', ip_address: '10.99.0.50' }])
  }
  assert.is(output(tasks[1]!), 'served\n')
  await until(() => leased().length === 0, { what: 'the end of the network' })
})

withNetworks(
  'an agent gives back an address whose namespace ended with the host',
  slow,
  async () => {
    const task = await lab.run('rebooted', 'sleep 600', joined({ name: 'own' }))
    await task.running()
    assert.is(leased().length, 1)
    lab.onHost('umount', `${task.sandbox}.setup/networks/namespace`)
    task.kill()
    await task.ended()
    assert.equal(leased(), [])
    assert.not(existsSync(`${task.sandbox}.setup`))
  },
)

withNetworks('requests that a network does not support are refused', slow, async () => {
  const cases: Array<[wanted: NetworkInfo, reason: RegExp]> = [
    [{ name: 'own', ip_addresses: [{ ip_address: '10.1.1.1' }] }, /10\.1\.1\.1/],
    [{ name: 'deaf', ip_addresses: [{ ip_address: '10.1.1.1' }] }, /let tasks choose none/],
    [{ name: 'deaf', port_mappings: [{ host_port: 1, container_port: 1 }] }, /leads no ports/],
    [{ name: 'host', ip_addresses: [{ ip_address: '10.1.1.1' }] }, /IP addresses need a network/],
  ]
  for (const [index, [wanted, reason]] of cases.entries()) {
    const { message } = await (await lab.run(`refused-${index}`, 'true', joined(wanted))).ended()
    assert.match(message ?? '', reason)
  }
  assert.equal(leased(), [])
})

withNetworks('an unknown network is reported, with the existing ones', slow, async () => {
  const task = await lab.run('t', 'true', joined({ name: 'other' }))
  const { message } = await task.ended()
  assert.is(
    message,
    "there is no network 'other' on this host; it has host, none, bridge, deaf, own, scripted",
  )
})

// ---- whatever happens, nothing is left

const groups = ['freezer', 'memory', 'cpu', 'pids', 'unified', ''].map((name) =>
  join('/sys/fs/cgroup', name, 'meseta-limits'),
)

/** What is left of a container on this host. */
function leftovers({ sandbox }: LabTask, id: string): string[] {
  const processes = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter(
      (pid) =>
        read(`/proc/${pid}/environ`).includes(sandbox) ||
        read(`/proc/${pid}/cmdline`).includes(`${sandbox}.`),
    )
    .map((pid) => `process ${pid}: ${read(`/proc/${pid}/cmdline`).replaceAll('\0', ' ')}`)
  const mounts = read('/proc/self/mountinfo')
    .split('\n')
    .filter((line) => line.includes(sandbox))
  const files = [`${sandbox}.setup`, ...groups.map((group) => join(group, id))]
  const store = join(lab.directory, 'images')
  const kept = ['users', 'staging'].map((name) => join(store, name, id))
  return [...processes, ...mounts, ...[...files, ...kept].filter(existsSync), ...leased()]
}

const endsOf = ({ statuses }: LabTask) => statuses.filter(({ state }) => isTerminal(state))

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

withNetworks(
  'a container that is killed, or loses its agent, at any step leaves nothing and ends once',
  slow,
  async () => {
    const source = join(lab.directory, 'source')
    mkdirSync(source)
    writeFileSync(join(source, 'file'), 'x')
    const all: Partial<TaskInfo> = {
      command: {
        shell: false,
        value: 'sleep',
        arguments: ['sleep', '600'],
        uris: [{ value: join(source, 'file') }],
      },
      container: {
        type: 'MESOS',
        mesos: { image: { type: 'DOCKER', docker: { name: dockerArchive({}) } } },
        volumes: [{ mode: 'RO', container_path: '/data', host_path: source }],
        network_infos: [{ name: 'own' }],
      },
      limits: { mem: { value: 64 }, cpus: { value: 1 } },
    }
    /** Runs one that is disturbed before the nth thing that its agent does; returns how many there were. */
    const disturbed = async (when: 'launch' | 'end', nth: number, isKilled: boolean) => {
      const id = `${when}-${nth}`
      let count = 0
      const watch = async () => {
        if (++count >= nth && !isKilled) await new Promise(() => {})
      }
      if (when === 'launch') lab.before = watch
      const task = await lab.run(id, '', all)
      if (when === 'end') {
        await task.running()
        lab.before = watch
        task.kill()
      }
      const last = when === 'launch' ? /RUNNING/ : /KILLED/
      const isOver = () => count >= nth || last.test(task.statuses.at(-1)?.state ?? '')
      await until(isOver, { what: `step ${nth} of ${id}` })
      lab.before = undefined
      if (!isKilled) await lab.restart()
      if (endsOf(task).length === 0) task.kill()
      await task.ended()
      assert.equal(leftovers(task, id), [], `${id}, ${task.statuses.at(-1)?.message}`)
      assert.is(endsOf(task).length, 1, id)
      return count
    }
    for (const when of ['launch', 'end'] as const) {
      for (let nth = 1; (await disturbed(when, nth, nth % 2 === 0)) >= nth;) nth += 9
    }
  },
)

test.run()
