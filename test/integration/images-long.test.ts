/** Tasks with images, on a real runtime. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, relative } from 'node:path'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { homeLabel } from '../../protocol/work/index.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { dockerArchive } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { registryWith } from '../support/registry.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('images')
const slow = { timeoutMs: 180_000 }
const withImages = test.skipIf(imagesProblem())

const labs: ContainerLab[] = []
async function start(
  options: Parameters<typeof ContainerLab.start>[0] = {},
): Promise<ContainerLab> {
  const lab = await ContainerLab.start(options)
  labs.push(lab)
  return lab
}
test.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

const inImage = (name: string, more: object = {}): Partial<TaskInfo> => ({
  container: { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name } } }, ...more },
})
const output = ({ sandbox }: LabTask, name = 'stdout') => {
  const path = join(sandbox, name)
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}

withImages(
  'a task sees its image, its sandbox and its volumes, and nothing else',
  slow,
  async () => {
    const lab = await start()
    const config = { Env: ['GREETING=hello', 'PATH=/bin'], WorkingDir: '/tmp' }
    const archive = dockerArchive(
      config,
      { 'data/kept': 'kept\n', 'data/gone': 'gone\n' },
      { 'data/.wh.gone': '', 'data/new': 'new\n' },
    )
    const volumes = [{ mode: 'RO', container_path: '/volume', host_path: lab.directory }]
    const script =
      'pwd; echo $GREETING; ls /data; ls /volume; touch /volume/no 2>/dev/null || echo read-only; test -e /usr || echo alone; echo mine > $MESOS_SANDBOX/file; exit 7'
    const task = await lab.run('t', script, inImage(archive, { volumes }))
    const { state, message } = await task.ended()
    assert.equal(
      [state, message],
      ['TASK_FAILED', 'Command exited with status 7'],
      output(task, 'stderr'),
    )
    const seen = ['/tmp', 'hello', 'kept', 'new', 'images', 'runs', 'read-only', 'alone']
    assert.equal(output(task).trim().split('\n'), seen)
    assert.is(output(task, 'file'), 'mine\n')
    assert.not(existsSync(`${task.sandbox}.setup`))
  },
)

withImages('an image is mounted as a volume, for one task alone', slow, async () => {
  const lab = await start()
  const archive = dockerArchive({}, { 'data/kept': 'kept\n' })
  const image = { type: 'DOCKER', docker: { name: archive } } as const
  const volumes = (mode: 'RO' | 'RW') => [{ mode, container_path: 'tools', image }]
  const script = 'cat tools/data/kept; touch tools/new 2>/dev/null && echo written'
  const said = []
  for (const mode of ['RW', 'RO'] as const) {
    const container = { type: 'MESOS', volumes: volumes(mode) } as const
    const task = await lab.run(mode, `${script}; true`, { container })
    const { state, message } = await task.ended()
    assert.is(state, 'TASK_FINISHED', message)
    said.push(output(task))
  }
  assert.equal(said, ['kept\nwritten\n', 'kept\n'])
  assert.not.match(readFileSync('/proc/self/mountinfo', 'utf8'), lab.directory)
  assert.equal(readdirSync(join(lab.directory, 'images/users')), [])
})

withImages('tasks of one image share its layers, not what they write', slow, async () => {
  const lab = await start()
  const archive = dockerArchive({
    Entrypoint: ['/bin/sh', '-c'],
    Cmd: ['echo by itself; ls /tmp; touch /tmp/x'],
  })
  for (const id of ['one', 'two']) {
    const task = await lab.run(id, '', { ...inImage(archive), command: { shell: false } })
    const { state, message } = await task.ended()
    assert.is(state, 'TASK_FINISHED', `${message}: ${output(task, 'stderr')}`)
    assert.is(output(task), 'by itself\n')
  }
  const layers = readdirSync(join(lab.directory, 'images')).filter((name) => /-\w{64}$/.test(name))
  assert.is(layers.length, 1)
})

withImages(
  'it is killed whole, also after kill -9 of the agent, and leaves no mount',
  slow,
  async () => {
    const lab = await start()
    const task = await lab.run('t', 'sleep 600 & echo begun; sleep 600', inImage(dockerArchive({})))
    await until(() => output(task) === 'begun\n', { what: 'its start' })
    await lab.restart()
    task.kill(100)
    assert.is((await task.ended()).state, 'TASK_KILLED')
    assert.not(existsSync(`${task.sandbox}.setup`))
    assert.not.match(readFileSync('/proc/self/mountinfo', 'utf8'), lab.directory)
    const users = readdirSync(join(lab.directory, 'images/users'))
    assert.equal(users, [])
  },
)

withImages('the store lets go of layers that nothing uses when it is full', slow, async () => {
  const lab = await start({ image_store_size: 0 })
  for (const id of ['a', 'b']) {
    const task = await lab.run(id, 'true', inImage(dockerArchive({}, { id })))
    const { state, message } = await task.ended()
    assert.is(state, 'TASK_FINISHED', `${message}: ${output(task, 'stderr')}`)
  }
  const layers = readdirSync(join(lab.directory, 'images')).filter((name) => /-\w{64}$/.test(name))
  // The base is shared, the first image's own layer is gone.
  assert.is(layers.length, 2)
})

withImages('a missing or invalid image is reported', slow, async () => {
  const lab = await start()
  mkdirSync(join(lab.directory, 'folder'))
  const cases = {
    none: ['/no/such.tar', /image \/no\/such.tar does not exist on this host/],
    other: ['/bin/true', /not an archive of "docker save"/],
    strange: ['--help', /'--help' is not an image/],
  } as const
  for (const [id, [name, pattern]] of Object.entries(cases)) {
    const { reason, message } = await (await lab.run(id, 'true', inImage(name))).ended()
    assert.is(reason, 'REASON_CONTAINER_LAUNCH_FAILED')
    assert.match(message ?? '', pattern)
  }
})

withImages('an image comes from its registry once, and is then in the store', slow, async () => {
  const lab = await start()
  const registry = await registryWith(dockerArchive({ Cmd: ['echo', 'pulled'] }))
  try {
    const more = { command: { shell: false } }
    const tasks = ['one', 'two'].map((id) =>
      lab.run(id, '', { ...inImage(registry.name), ...more }),
    )
    for (const task of await Promise.all(tasks)) {
      const { state, message } = await task.ended()
      assert.is(state, 'TASK_FINISHED', message)
      assert.is(output(task), 'pulled\n')
    }
    assert.is(registry.requests.filter((url) => url.endsWith('/manifests/1')).length, 1)
    const missing = await lab.run('missing', 'true', inImage(registry.name.replace('app', 'other')))
    const { reason, message = '' } = await missing.ended()
    assert.is(reason, 'REASON_CONTAINER_LAUNCH_FAILED')
    assert.match(message, /^cannot fetch the image docker:.*manifest unknown/)
    assert.equal(readdirSync(join(lab.directory, 'images/staging')), [])
  } finally {
    registry.close()
  }
})

withImages('a command check runs inside the image of its task', slow, async () => {
  const lab = await start()
  const command = { value: 'test -e /inside && test ! -e /usr && cat $MESOS_SANDBOX/answer' }
  const check = { type: 'COMMAND', command: { command }, delay_seconds: 0 } as const
  const image = inImage(dockerArchive({}, { inside: '' }))
  const task = await lab.run('t', 'echo > answer; sleep 600', { ...image, check })
  const found = () =>
    task.statuses.find(({ check_status }) => check_status?.command?.exit_code === 0)
  await until(() => found() !== undefined, { what: 'its result' })
})

withImages(
  'a task with an image sees its persistent volumes, wherever it wants them',
  slow,
  async () => {
    const lab = await start()
    const paths = ['data', 'in/side', '/srv/data']
    const resources = paths.map((container_path, index) => {
      const folder = join(lab.directory, `volume-${index}`)
      const link = join(lab.directory, 'runs/t', container_path)
      for (const each of [folder, dirname(link)]) mkdirSync(each, { recursive: true })
      // As the agent does it for all tasks.
      symlinkSync(relative(dirname(link), folder), link)
      const disk = { persistence: { id: 'v' }, volume: { mode: 'RW', container_path } } as const
      return { name: 'disk', type: 'SCALAR', scalar: { value: 1 }, disk } as const
    })
    const script = paths.map((path) => `echo ${path} > ${path}/file`).join(' && ')
    const task = await lab.run('t', script, { ...inImage(dockerArchive({})), resources })
    assert.is((await task.ended()).state, 'TASK_FINISHED', output(task, 'stderr'))
    const kept = paths.map((_, index) =>
      readFileSync(join(lab.directory, `volume-${index}/file`), 'utf8'),
    )
    assert.equal(
      kept,
      paths.map((path) => `${path}\n`),
    )
  },
)

/** A persistent volume of the task `id`, linked as the agent does it. */
function persistent(lab: ContainerLab, id: string, container_path: string, more = {}) {
  const folder = join(lab.directory, `volume-${container_path}`)
  const link = join(lab.directory, 'runs', id, container_path)
  for (const each of [folder, dirname(link)]) mkdirSync(each, { recursive: true })
  symlinkSync(relative(dirname(link), folder), link)
  const disk = { persistence: { id: 'v' }, volume: { mode: 'RW', container_path } }
  return { name: 'disk', type: 'SCALAR', scalar: { value: 1 }, disk, ...more }
}

withImages('volumes and secrets are in the working directory of an image', slow, async () => {
  const secrets_dir = temporaryDirectory('secrets')
  writeFileSync(join(secrets_dir, 'db'), 'sesame\n')
  const lab = await start({ secrets_dir })
  const labels = { labels: [{ key: homeLabel, value: 'home' }] }
  const storage = { reservations: [{ type: 'DYNAMIC', role: 'services', labels }] }
  const resources = [
    persistent(lab, 't', 'data', storage),
    ...['free', 'code'].map((name) => persistent(lab, 't', name)),
    persistent(lab, 't', 'chosen', storage),
  ]
  const secret = { type: 'REFERENCE', reference: { name: 'db' } }
  const volumes = [
    { mode: 'RO', container_path: 'keys/db', source: { type: 'SECRET', secret } },
    { mode: 'RO', container_path: '/app/chosen', host_path: join(lab.directory, 'runs') },
  ]
  const archive = dockerArchive({ WorkingDir: '/app' }, { 'app/data/a': '', 'app/code/b': '' })
  const script =
    'echo row > data/rows; echo row > free/rows; cat keys/db $MESOS_SANDBOX/data/rows; ls code; ls -d chosen/t'
  const task = await lab.run('t', script, { ...inImage(archive, { volumes }), resources })
  const { state, message } = await task.ended()
  assert.is(state, 'TASK_FINISHED', `${message}: ${output(task, 'stderr')}`)
  assert.is(output(task), 'sesame\nrow\nb\nchosen/t\n')
  for (const name of ['data', 'free'])
    assert.is(readFileSync(join(lab.directory, `volume-${name}/rows`), 'utf8'), 'row\n')
})

/** Runs a task that writes to its storage `data`. */
async function withStorage(archive: string, volumes: object[], ...tmpfs: string[]) {
  const lab = await start()
  const labels = { labels: [{ key: homeLabel, value: 'home' }] }
  const reservations = [{ type: 'DYNAMIC', role: 'services', labels }]
  const resources = [persistent(lab, 't', 'data', { reservations })]
  const task = await lab.run('t', 'echo row > data/rows', {
    ...inImage(archive, {
      volumes,
      ...(tmpfs.length > 0 && { linux_info: { tmpfs: tmpfs.map((path) => ({ path })) } }),
    }),
    resources,
  })
  return {
    ...(await task.ended()),
    stderr: output(task, 'stderr'),
    stored: readdirSync(join(lab.directory, 'volume-data')),
  }
}

withImages('storage is mounted inside a volume of the host, but hides no files', slow, async () => {
  const archive = dockerArchive({ WorkingDir: '/app' })
  const host_path = temporaryDirectory('site')
  const run = (mode: string) => withStorage(archive, [{ mode, container_path: '/app', host_path }])
  assert.match((await run('RO')).message, `is read-only; create the directory ${host_path}/data`)
  for (const mode of ['RW', 'RO']) assert.equal((await run(mode)).stored, ['rows'])
  assert.equal(readdirSync(join(host_path, 'data')), [])
  writeFileSync(join(host_path, 'data/old'), '')
  assert.match((await run('RW')).message, `it would hide ${host_path}/data of the volume at /app`)
})

withImages('a file of the image in the place of storage is named', slow, async () => {
  const run = (...more) =>
    withStorage(dockerArchive({ WorkingDir: '/app' }, { 'app/data': '' }, ...more), [])
  const { message } = await run({ 'app/code': '' })
  assert.match(message, "the storage 'data' cannot be mounted at /app/data: the image has a file")
  for (const removal of ['app/.wh.data', '.wh.app'])
    assert.equal((await run({ [removal]: '' })).stored, ['rows'])
})

const volumeAt = (container_path: string, mode = 'RW') => ({
  mode,
  container_path,
  host_path: temporaryDirectory('host'),
})

withImages('no tmpfs or volume hides storage, even by way of a link', slow, async () => {
  const layer = temporaryDirectory('layer')
  for (const name of ['run', 'var']) mkdirSync(join(layer, name))
  symlinkSync('../run', join(layer, 'var/run'))
  const archive = dockerArchive({ WorkingDir: '/run' }, layer)
  assert.equal((await withStorage(archive, [], '/var/run')).stored, ['rows'])
  assert.equal((await withStorage(archive, [volumeAt('/var/run')])).stored, ['rows'])
  for (const path of ['/run/data', '/var/run/data'])
    assert.match((await withStorage(archive, [], path)).message, `a volume and a tmpfs at ${path}`)
  for (const path of ['/var/run/data', 'data'])
    assert.match((await withStorage(archive, [volumeAt(path)])).message, 'would hide the storage')
  const { stderr } = await withStorage(archive, [volumeAt('/run/data')])
  assert.match(stderr, "the storage 'data' is only in /mnt/mesos/sandbox")
})

withImages('a volume at /mnt leaves a task its sandbox and the storage in it', slow, async () => {
  const run = (volume: object) => withStorage(dockerArchive({}), [volume])
  assert.equal((await run(volumeAt('/mnt', 'RO'))).stored, ['rows'])
  const used = volumeAt('/mnt')
  mkdirSync(join(used.host_path, 'mesos/sandbox/data'), { recursive: true })
  const { stored, stderr } = await run(used)
  assert.equal(stored, ['rows'])
  assert.match(stderr, `the sandbox hides the files in ${used.host_path}/mesos/sandbox`)
  assert.match((await run(volumeAt('/mnt/mesos/sandbox'))).message, 'would hide the sandbox')
})

test.run()
