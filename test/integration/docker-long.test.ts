/** Containers of type DOCKER on a real daemon, beside the others of one agent. */
import '../support/with-own-mounts.ts'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { DockerDaemon, hasDocker } from '../support/docker.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('docker')
const slow = { timeoutMs: 120_000 }
/** Needs root and the Debian package `docker.io`. */
const withDocker = test.skipIf(!hasDocker && 'this needs root and Docker')

const daemon = new DockerDaemon()
const labs: ContainerLab[] = []
if (hasDocker) {
  test.before(async () => {
    await daemon.start()
    daemon.build('meseta/test:1', ['ENTRYPOINT ["/bin/echo", "said"]', 'ENV GREETING=hello'])
  })
  test.after(() => daemon.stop())
}
test.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

async function start(): Promise<ContainerLab> {
  const options = { containerizers: 'mesos,docker', docker_socket: daemon.socket }
  const lab = await ContainerLab.start(options)
  labs.push(lab)
  return lab
}

const scalar = (name: string, value: number) =>
  ({ name, type: 'SCALAR', scalar: { value } }) as const

function inDocker(
  docker: Partial<NonNullable<ContainerInfo['docker']>> = {},
  more: Partial<ContainerInfo> = {},
): Partial<TaskInfo> {
  const own = { image: 'meseta/test:1', network: 'NONE', ...docker } as const
  return { container: { type: 'DOCKER', docker: own, ...more } }
}

const output = ({ sandbox }: LabTask, name = 'stdout') => {
  const path = join(sandbox, name)
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}
const containers = () => daemon.call('ps', '--all', '--quiet')

withDocker('the program behind a shell gets the stop signal, and time to save', slow, async () => {
  const server = 'trap "sleep 0.3; echo saved; exit" TERM; echo ready; while :; do sleep 0.05; done'
  const task = await (await start()).run('t', `sh -c '${server}'; echo went on`, inDocker())
  await until(() => output(task) === 'ready\n', { what: 'the server' })
  task.kill(600_000)
  await task.ended()
  assert.is(output(task), 'ready\nsaved\n')
})

withDocker(
  'a task runs in docker beside others, with its sandbox, volumes and variables',
  slow,
  async () => {
    const lab = await start()
    const data = join(lab.directory, 'data')
    mkdirSync(data)
    writeFileSync(join(data, 'file'), 'seen\n')
    const variables = [{ name: 'LINES', value: 'one\ntwo' }]
    const value =
      'echo "$GREETING $LINES"; cat /data/file; touch /data/no || echo read-only; echo mine > $MESOS_SANDBOX/file; echo trouble >&2; exit 7'
    const volumes = [{ mode: 'RO', container_path: '/data', host_path: data }] as const
    const [task, plain, entry] = await Promise.all([
      lab.run('t', '', {
        ...inDocker({}, { volumes: [...volumes] }),
        command: { value, environment: { variables } },
      }),
      lab.run('plain', 'exit 3'),
      lab.run('entry', '', {
        ...inDocker(),
        command: { shell: false, arguments: ['by', 'itself'] },
      }),
    ])
    assert.is((await task.ended()).message, 'Command exited with status 7')
    assert.is(output(task), 'hello one\ntwo\nseen\nread-only\n')
    assert.match(output(task, 'stderr'), /trouble\n$/)
    assert.is(output(task, 'file'), 'mine\n')
    assert.is((await plain.ended()).message, 'Command exited with status 3')
    assert.is((await entry.ended()).state, 'TASK_FINISHED')
    assert.is(output(entry), 'said by itself\n')
    assert.not(existsSync(`${task.sandbox}.setup`))
    assert.is(containers(), '')
  },
)

withDocker('a read-only volume includes the file systems below it', slow, async () => {
  const lab = await start()
  const data = join(lab.directory, 'data')
  const disk = join(data, 'a, b')
  mkdirSync(disk, { recursive: true })
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', disk])
  try {
    writeFileSync(join(disk, 'file'), 'seen\n')
    const volumes = [{ mode: 'RO' as const, container_path: '/data', host_path: data }]
    const command = 'cd /data/a*; cat file; touch new || echo read-only'
    const task = await lab.run('t', command, inDocker({}, { volumes }))
    await task.ended()
    assert.is(output(task), 'seen\nread-only\n')
  } finally {
    execFileSync('umount', ['--lazy', disk])
  }
})

withDocker(
  'it outlives its agent and the daemon, and loses neither output nor exit code',
  slow,
  async () => {
    const lab = await start()
    const script = `cd $MESOS_SANDBOX
      after() { while ! test -e $1; do sleep 0.05; done; echo $1; touch $1.said; }
      after before; after meanwhile; after again; after last; exit 5`
    const task = await lab.run('t', script, inDocker())
    const say = async (word: string) => {
      writeFileSync(join(task.sandbox, word), '')
      await until(() => existsSync(join(task.sandbox, `${word}.said`)), { what: word })
    }
    await task.running()
    await say('before')
    // A daemon that is killed loses the lines that it has read and not yet stored.
    await until(() => output(task) === 'before\n', { what: 'its output' })
    await daemon.end('SIGKILL')
    await say('meanwhile')
    await lab.restart()
    await daemon.start()
    await say('again')
    await until(() => output(task).endsWith('again\n'), { what: 'its output' })
    await say('last')
    assert.is((await task.ended()).message, 'Command exited with status 5')
    assert.is(output(task), 'before\nmeanwhile\nagain\nlast\n')
    assert.is(containers(), '')
  },
)

withDocker('its output is rotated at its own size', slow, async () => {
  // With short lines, the first file is nearly full however the output is cut into pieces.
  const script = 'i=0; while [ $i -lt 150 ]; do printf "%999s\\n"; i=$((i + 1)); done'
  const task = await (await start()).run('t', script, inDocker({}, { output_max: 0.1 }))
  assert.is((await task.ended()).state, 'TASK_FINISHED')
  assert.is((output(task, 'stdout.1') + output(task)).length, 150_000)
  assert.ok(output(task).length <= 100_000)
})

withDocker('its memory limit includes swap, and /dev/stdout erases nothing', slow, async () => {
  const lab = await start()
  const resources = [scalar('cpus', 0.1), scalar('mem', 64)]
  const script = 'echo one; echo two > /dev/stdout; exec sleep 600'
  const task = await lab.run('t', script, { ...inDocker(), resources })
  await until(() => output(task) === 'one\ntwo\n', { what: 'its output' })
  const limit = daemon.call('inspect', '--format={{.HostConfig.MemorySwap}}', 'meseta-t')
  assert.is(Number(limit), 64 * 2 ** 20)
})

withDocker('a kill is a wish first, and ends everything in the end', slow, async () => {
  const lab = await start()
  const polite = 'trap "echo bye; exit 0" TERM; echo up; while :; do sleep 0.05; done'
  const deaf = 'trap "" TERM; echo up; while :; do sleep 0.05; done'
  const tasks = [
    await lab.run('polite', polite, inDocker()),
    await lab.run('deaf', deaf, inDocker()),
  ]
  for (const task of tasks) await until(() => output(task) === 'up\n', { what: 'its start' })
  tasks[0]?.kill(60_000)
  tasks[1]?.kill(200)
  for (const task of tasks) assert.is((await task.ended()).state, 'TASK_KILLED')
  assert.is(output(tasks[0]!), 'up\nbye\n')
  assert.is(containers(), '')
})

withDocker('it is kept to its memory, and its use is known', slow, async () => {
  const lab = await start()
  const resources = [scalar('cpus', 0.5), scalar('mem', 64)]
  // containerd watches the memory only after the start, and misses an earlier kill (its issue 8180).
  const eat = 'until [ -e "$MESOS_SANDBOX/eat" ]; do sleep 0.05; done; exec tail /dev/zero'
  const hog = await lab.run('hog', eat, { ...inDocker(), resources })
  const calm = await lab.run('calm', 'sleep 600', { ...inDocker(), resources })
  await hog.running()
  writeFileSync(join(hog.sandbox, 'eat'), '')
  const { state, reason, message } = await hog.ended()
  assert.equal([state, reason], ['TASK_FAILED', 'REASON_CONTAINER_LIMITATION_MEMORY'])
  assert.is(message, 'Memory limit exceeded: limit 64 MB')
  await calm.running()
  const { mem_total_bytes = 0, mem_limit_bytes } = await lab.usage(calm)
  assert.ok(mem_total_bytes > 0)
  assert.is(mem_limit_bytes, 64 * 2 ** 20)
})

withDocker('checks run in the container, which has an address in its network', slow, async () => {
  const lab = await start()
  daemon.call('network', 'create', '--driver=bridge', 'own')
  const command = { value: 'test ! -e /usr && exit 4' }
  const check = { type: 'COMMAND', command: { command }, delay_seconds: 0 } as const
  const network = inDocker({ network: 'USER' }, { network_infos: [{ name: 'own' }] })
  const task = await lab.run('t', 'sleep 600', { ...network, check })
  const found = () =>
    task.statuses.find(({ check_status }) => check_status?.command?.exit_code === 4)
  const { container_status } = await until(found, { what: 'its result' })
  const [info] = container_status?.network_infos ?? []
  assert.is(info?.name, 'own')
  assert.match(info?.ip_addresses?.[0]?.ip_address ?? '', /^172\./)
})

withDocker('errors and unsupported options of docker are reported', slow, async () => {
  const lab = await start()
  const cases: Record<string, readonly [Partial<TaskInfo>, RegExp]> = {
    image: [inDocker({ image: 'meseta/none:1' }), /^cannot fetch the image meseta\/none:1: /],
    option: [inDocker({ parameters: [{ key: 'no-such', value: '1' }] }), /unknown flag: --no-such/],
    program: [{ ...inDocker({ parameters: [{ key: 'workdir', value: '/bin/sh' }] }) }, /\/bin\/sh/],
    port: [
      inDocker({ network: 'BRIDGE', port_mappings: [{ host_port: 80, container_port: 80 }] }),
      /the host port 80 is not among the ports of the task/,
    ],
  }
  for (const [id, [more, pattern]] of Object.entries(cases)) {
    const { state, reason, message } = await (await lab.run(id, 'true', more)).ended()
    assert.equal([state, reason], ['TASK_FAILED', 'REASON_CONTAINER_LAUNCH_FAILED'], id)
    assert.match(message ?? '', pattern, id)
  }
  assert.is(containers(), '')
})

test.run()
