/** The fields that follow the options of `docker run`, from a document to a real runtime. */
import '../support/with-own-mounts.ts'
import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ContainerInfo, TaskInfo } from '../../protocol/v1/index.ts'
import { table } from '../../src/workloads/fields.ts'
import { commandOf, containerOf } from '../../src/workloads/task-info.ts'
import { taskFields } from '../../src/workloads/task-spec.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { copyPrograms, dockerArchive, hasImages } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('options of a container')
const slow = { timeoutMs: 180_000 }
const withImages = test.skipIf(imagesProblem())

let lab: ContainerLab
let image: string
test.before(async () => {
  if (!hasImages) return
  const layer = temporaryDirectory('layer')
  chmodSync(layer, 0o755)
  copyPrograms(['grep', 'stat', 'cp', 'head', 'cut'], layer)
  for (const name of ['etc', 'run']) mkdirSync(join(layer, name))
  execFileSync('ln', ['-s', '/run', join(layer, 'old-run')])
  writeFileSync(join(layer, 'etc/group'), 'video:x:44:\n')
  writeFileSync(join(layer, 'etc/hostname'), 'builder\n')
  image = dockerArchive({ Env: ['PATH=/bin'] }, layer)
  lab = await ContainerLab.start({}, true)
  lab.switchUser = true
  chmodSync(lab.directory, 0o755)
})
test.after(() => lab?.stop())

const ownNetwork = { network_infos: [{ name: 'none' }] }

let count = 0
function start(fields: object, more: Partial<ContainerInfo> = {}, task: Partial<TaskInfo> = {}) {
  const read = table(taskFields).read({ image, ...fields })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  const { command, user } = read.value
  return lab.run(`task-${++count}`, '', {
    command: { ...commandOf(command), ...(user && { user }) },
    container: { type: 'MESOS', ...containerOf(read.value), ...more },
    ...task,
  })
}

function read({ sandbox }: LabTask, name = 'stdout'): string {
  const path = join(sandbox, name)
  return existsSync(path) ? readFileSync(path, 'utf8').trim() : ''
}

/** Its output, or why it failed. */
async function outcome(command: unknown, fields: object, more?: Partial<ContainerInfo>) {
  const task = await start({ command, ...fields }, more)
  const { state, message } = await task.ended()
  return state === 'TASK_FINISHED' ? read(task) : `${message} ${read(task, 'stderr')}`.trim()
}

const status = (name: string) => `grep ^${name}: /proc/self/status | cut -f2`
const kilobytesOf = (path: string) => `echo $(($(stat -f -c '%b * %S' ${path}) / 1024))`
const writable = (...paths: string[]) =>
  `for path in ${paths.join(' ')}; do ! touch $path/new 2> /dev/null || echo $path; done`

withImages('a read-only volume is so with the disks that are mounted in it', slow, async () => {
  // Every host has a writable file system below /dev.
  const volumes = ['/dev:/outer:ro', '/dev:/open']
  const command = 'for path in /outer/shm /open/shm; do [ ! -w $path ] || echo $path; done'
  assert.is(await outcome(command, { volumes }), '/open/shm')
})

withImages('a volume inside a read-only one stays writable', slow, async () => {
  const volumes = [`${temporaryDirectory('outer')}:/a:ro`, `${temporaryDirectory('inner')}:/a/b`]
  assert.is(await outcome(writable('/a /a/b'), { volumes }), '/a/b')
})

withImages('disks in a read-only volume stay so beside a volume inside it', slow, async () => {
  const top = temporaryDirectory('disks')
  const mounted = ['real', 'real/a b/hidden', 'real/a b', 'real/c', 'real/c/d', 'real/e']
  for (const path of mounted.map((each) => join(top, each))) {
    mkdirSync(path, { recursive: true })
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'nosuid', 'tmpfs', path])
  }
  try {
    execFileSync('ln', ['-s', 'real', join(top, 'link')])
    const inner = temporaryDirectory('inner')
    const volumes = [`${top}/link:/v:ro`, `${inner}:/v/c/new`, `${inner}:/v/e`]
    const command = `for path in /v /v/* /v/c/*; do [ ! -w "$path" ] || echo $path; done
      grep -c ' /v/c ro,nosuid' /proc/self/mountinfo`
    assert.is(await outcome(command, { volumes }), '/v/e\n/v/c/new\n1')
    writeFileSync(join(top, 'real/c/by-the-host'), '')
  } finally {
    execFileSync('umount', ['--lazy', join(top, 'real')])
  }
})

withImages("a volume keeps the restrictions of the host's mount", slow, async () => {
  const cwd = temporaryDirectory('disks')
  const script = `mkdir disk; mount -t tmpfs -o nosuid,nodev,noexec tmpfs disk; ln -s disk/data link
    cd disk; mkdir data view open; mount --bind data view; mount -o remount,bind,ro view
    mount -t tmpfs -o ro tmpfs open; mount -t tmpfs tmpfs open`
  execFileSync('sh', ['-ec', script], { cwd })
  try {
    const given = ['link:/v1', 'link:/v2:ro', 'disk/view:/v3', 'disk/open:/v4']
    const volumes = given.map((each) => `${cwd}/${each}`)
    const flags = await outcome("grep -Eo '/v[1-4] r.(,no[sde][a-z]+)*' /proc/self/mountinfo", {
      volumes,
    })
    const all = 'nosuid,nodev,noexec'
    assert.equal(flags.split('\n').sort(), [
      `/v1 rw,${all}`,
      `/v2 ro,${all}`,
      `/v3 ro,${all}`,
      '/v4 rw',
    ])
  } finally {
    execFileSync('umount', ['--lazy', join(cwd, 'disk')])
  }
})

withImages('without an image, hidden mounts do not stop a read-only volume', slow, async () => {
  const top = temporaryDirectory('disks')
  for (const name of [
    '',
    'from/a/hidden',
    'from/a/hidden/b',
    'from/a',
    'from/a/c',
    'from/a/c',
    'to',
    'to/hidden',
  ]) {
    mkdirSync(join(top, name), { recursive: true })
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', join(top, name)])
  }
  try {
    const fields = { image: undefined, volumes: [`${top}/from:${top}/to:ro`] }
    assert.is(
      await outcome(`cd ${top}; ${writable('from/a/c to to/a to/a/c')}`, fields),
      'from/a/c',
    )
  } finally {
    execFileSync('umount', ['--lazy', top])
  }
})

withImages('an init process starts beside a volume at /dev', slow, async () => {
  const cwd = temporaryDirectory('dev')
  execFileSync('sh', ['-ec', 'mknod -m 666 null c 1 3; mkdir pts shm mqueue'], { cwd })
  const fields = { init_process: true, read_only: true, volumes: [`${cwd}:/dev`] }
  assert.is(await outcome('echo $PPID', fields), '1')
})

withImages('read_only holds for the file of host names', slow, async () => {
  const command = '[ -w /etc/hosts ] && echo open || echo closed'
  assert.is(await outcome(command, {}), 'open')
  assert.is(await outcome(command, { read_only: true }), 'closed')
})

withImages('read_only leaves only tmpfs, volumes and the sandbox writable', slow, async () => {
  const volumes = [`${temporaryDirectory('volume')}:/data`]
  const fields = { read_only: true, tmpfs: ['/cache/new'], volumes, workdir: '/missing' }
  assert.is(
    await outcome(writable('/ /etc /tmp . /cache/new /data /dev/shm $MESOS_SANDBOX'), fields),
    '/cache/new\n/data\n/dev/shm\n/mnt/mesos/sandbox',
  )
})

withImages('a tmpfs has its size, mode and owner, and runs programs on request', slow, async () => {
  const tmpfs = { '/a': '', '/b': 'size=2m,mode=0700,uid=1234,exec', '/dev/shm': 'size=3m' }
  const runs = 'for d in /a /b; do cp /bin/echo $d; $d/echo runs in $d 2> /dev/null; done'
  const command = `stat -c '%a %u' /a /b; ${kilobytesOf('/b')}; ${kilobytesOf('/dev/shm')}; ${runs}`
  assert.is(
    await outcome(command, { tmpfs, user: '1234' }),
    '1777 0\n700 1234\n2048\n3072\nruns in /b',
  )
})

withImages('a tmpfs hides no volume, whether inside it or at its place', slow, async () => {
  const folder = temporaryDirectory('volume')
  writeFileSync(join(folder, 'file'), 'kept')
  const volumes = [`${folder}:/run/deep/in:RO`, `${folder}:/outer`]
  const command = `cat /run/deep/in/file; echo; stat -f -c %T /run /outer/tmp; ${writable('/run/deep/in')}`
  const tmpfs = ['/old-run', '/outer/tmp', '/mnt']
  assert.is(await outcome(command, { volumes, tmpfs }), 'kept\ntmpfs\ntmpfs')
  assert.match(
    await outcome('true', { volumes, tmpfs: ['/outer'] }),
    'both a volume and a tmpfs at /outer',
  )
})

withImages('a volume at /mnt stays untouched if the task works elsewhere', slow, async () => {
  const fields = { volumes: [`${temporaryDirectory('volume')}:/mnt`], workdir: '/tmp' }
  assert.match(await outcome('test -e /mnt/mesos', fields), 'the mount at /mnt hides the sandbox')
})

withImages("a task has message queues, and cannot watch the host's interrupts", slow, async () => {
  assert.is(await outcome('cat /proc/interrupts; stat -f -c %T /dev/mqueue', {}), 'mqueue')
})

withImages('root may change its own resolv.conf, unless it is read_only', slow, async () => {
  const command = '[ ! -w /etc/resolv.conf ] || echo writable'
  const names = { dns_search: ['example.test'] }
  assert.is(await outcome(command, {}, { names }), 'writable')
  assert.is(await outcome(command, { read_only: true }, { names }), '')
  assert.is(await outcome(command, {}), '')
})

withImages("/etc/hostname has the task's host name, not that in the image", slow, async () => {
  const [file, kernel] = (await outcome('cat /etc/hostname /proc/sys/kernel/hostname', {})).split(
    '\n',
  )
  assert.is(file, kernel)
})

withImages('any user may ping in its own network, unless sysctls forbid it', slow, async () => {
  const command = 'cat /proc/sys/net/ipv4/ping_group_range'
  assert.is(await outcome(command, { user: '1234' }, ownNetwork), '0\t2147483647')
  const sysctls = { 'net.ipv4.ping_group_range': '1 0' }
  assert.is(await outcome(command, { sysctls }, ownNetwork), '1\t0')
})

withImages('sysctls change the namespaces of the container, and never the host', slow, async () => {
  const sysctls = { 'net.core.somaxconn': 777, 'kernel.msgmax': 9999, 'kernel.domainname': 'own' }
  const files = 'net/core/somaxconn kernel/msgmax kernel/domainname'
  const command = `cd /proc/sys; cat ${files}`
  const ofHost = () => lab.onHost('sh', '-c', command)
  const before = ofHost()
  assert.is(await outcome(command, { sysctls }, ownNetwork), '777\n9999\nown')
  assert.match(await outcome(command, { sysctls }), 'net.core.somaxconn would change the host')
  assert.is(ofHost(), before)
})

withImages('devices and directories of them appear at their paths', slow, async () => {
  const devices = ['/dev/zero:/dev/own/zero:r', '/dev/full:/elsewhere', '/dev/net']
  const command = "stat -c '%t:%T %a' /dev/own/zero /elsewhere; stat -c %t:%T /dev/net/tun"
  assert.is(await outcome(command, { devices }), '1:5 444\n1:7 666\na:c8')
  assert.match(await outcome('true', { devices: '/dev/absent' }), 'has no device /dev/absent')
})

withImages('capabilities are dropped and added as in docker', slow, async () => {
  const has = (fields: object) => outcome(status('CapEff'), fields)
  assert.is(await has({ cap_drop: 'ALL' }), '0000000000000000')
  assert.is(await has({ cap_drop: 'ALL', cap_add: ['KILL', 'CHOWN'] }), '0000000000000021')
  const ofAgent = BigInt(`0x${lab.onHost('sh', '-c', status('CapEff')).trim()}`)
  assert.is(BigInt(`0x${await has({ cap_add: 'ALL', cap_drop: 'CHOWN' })}`), ofAgent - 1n)
  assert.is(BigInt(`0x${await has({ privileged: true, cap_drop: 'ALL' })}`), ofAgent)
})

withImages("only a privileged task has the host's devices and a writable /sys", slow, async () => {
  const command = `ls /dev/net; grep -E ' /(proc/)?sys ' /proc/mounts | cut -d ' ' -f 2,4 | cut -d , -f 1`
  assert.is(await outcome(command, {}), '/sys ro\n/proc/sys ro')
  assert.is(await outcome(command, { privileged: true }), 'tun\n/sys rw')
})

withImages('a limit that cannot be raised says how far it can', slow, async () => {
  const refusal = await outcome('true', { ulimits: { nofile: -1 } }).catch(String)
  assert.match(refusal, /cannot raise the ulimit nofile to unlimited.* ask for at most \d+/)
})

withImages('a check sees the container of its task', slow, async () => {
  const fields = {
    user: '1234',
    group_add: ['video', 555],
    no_new_privileges: true,
    init_process: true,
    read_only: true,
    tmpfs: '/own',
    shm_size: '5MB',
    sysctls: 'kernel.msgmax=9999',
    ulimits: { nofile: '100:200', cpu: -1 },
    cap_drop: 'ALL',
    devices: '/dev/zero:/dev/own',
  }
  const facts = [
    ...['id -G', status('NoNewPrivs'), status('CapBnd'), 'ulimit -n', 'ulimit -H -n', 'ulimit -t'],
    ...[kilobytesOf('/dev/shm'), 'cat /proc/sys/kernel/msgmax', 'ls /dev/own /own'],
    writable('/tmp'),
  ].join('; ')
  const value = `test -e /own/mark && (${facts}) > $MESOS_SANDBOX/part && cp $MESOS_SANDBOX/part $MESOS_SANDBOX/seen`
  const check = {
    ...({ type: 'COMMAND', command: { command: { value } } } as const),
    delay_seconds: 0,
    interval_seconds: 0.2,
  }
  const command = `touch /own/mark; ${facts}; sleep 600`
  const task = await start({ ...fields, command }, {}, { check })
  const expected = `0 44 555 1 ${'0'.repeat(16)} 100 200 unlimited 5120 9999 /dev/own /own: mark`
  for (const name of ['stdout', 'seen']) {
    const said = () => read(task, name).split(/\s+/).join(' ')
    await until(() => said() === expected, { what: name }).catch(() => assert.is(said(), expected))
  }
  task.kill()
  await task.ended()
})

withImages('a group that the image lacks is refused', slow, async () => {
  assert.match(await outcome('true', { group_add: 'render' }), 'the image has no group render')
})

withImages('the program is process 1, unless an init process starts it', slow, async () => {
  assert.is(await outcome('echo $$', {}), '1')
  assert.is(await outcome('echo $PPID', { init_process: true }), '1')
  assert.match(await outcome('exit 7', { init_process: true }), 'status 7')
})

withImages(
  'an init process passes the stop signal to a program without a handler',
  slow,
  async () => {
    const commands = [
      ['sh', '-c', 'echo ready; exec sleep 600'],
      // The child reports, because it would miss a signal that came before its start.
      'sh -c "echo ready; exec sleep 600"; sleep 600',
    ]
    for (const command of commands) {
      const task = await start({ command, init_process: true })
      await until(() => read(task) === 'ready', { what: 'its start' })
      task.kill(600_000)
      assert.is((await task.ended()).state, 'TASK_KILLED')
    }
  },
)

withImages(
  "a team's tmpfs is as large as its memory, and it can open its devices",
  slow,
  async () => {
    const user = { name: 'team-shop', uid: 1_900_000_001 }
    const team = {
      name: 'shop',
      user,
      own_user: true,
      users: [],
      new_privileges: false,
      capabilities: [],
      memory_limit: true,
      processes: 0,
      hosts: [],
    }
    lab.teams = { isInTeam: true, team, users: [user] }
    const command = `${kilobytesOf('/own')}; ${writable('/own')}; stat -c %u /dev/own`
    const fields = { command, user: user.name, tmpfs: '/own', devices: '/dev/zero:/dev/own' }
    const resources = [{ name: 'mem', type: 'SCALAR' as const, scalar: { value: 64 } }]
    const task = await start(fields, {}, { resources }).finally(() => {
      lab.teams = undefined
    })
    await task.ended()
    assert.is(read(task), `65536\n/own\n${user.uid}`, read(task, 'stderr'))
  },
)

test.run()
