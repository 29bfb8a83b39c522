/** Scripts open /dev/stdout and /dev/stderr by name, in every kind of container. */
import { chmodSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ContainerLab } from '../support/container-lab.ts'
import { copyPrograms, dockerArchive } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('outputs by name')
const slow = { timeoutMs: 180_000 }
const withImages = test.skipIf(imagesProblem())

const value = 'echo 1; echo 2 > /dev/stdout; echo 3; echo a >&2; echo b > /dev/stderr; echo c >&2'

let lab: ContainerLab
test.before.each(async () => {
  lab = await ContainerLab.start()
  lab.switchUser = true
  chmodSync(lab.directory, 0o755)
})
test.after.each(() => lab.stop())

async function assertWhole(task) {
  const { state, message } = await task.ended()
  const said = ['stdout', 'stderr'].map((name) => readFileSync(join(task.sandbox, name), 'utf8'))
  assert.equal([state, ...said], ['TASK_FINISHED', '1\n2\n3\n', 'a\nb\nc\n'], message)
}

function image() {
  const layer = temporaryDirectory('layer')
  copyPrograms(['setpriv'], layer)
  return dockerArchive({}, layer)
}

const containers = {
  'a plain task': () => ({}),
  'a task with mounts': () => ({
    volumes: [{ mode: 'RO', container_path: 'etc', host_path: '/etc' }],
  }),
  'a task with an open input': () => ({ stdin: true }),
  'a task in an image': () => ({
    mesos: { image: { type: 'DOCKER', docker: { name: image() } } },
  }),
}

for (const [what, containerOf] of Object.entries(containers)) {
  withImages(`${what} loses nothing, as any user, with and without rotation`, slow, async () => {
    const container = { type: 'MESOS', ...containerOf() }
    const commands = {
      root: { value, user: 'root' },
      nobody: { value, user: 'nobody' },
      dropping: { value: `setpriv --reuid=5432 sh -c '${value}'`, user: 'root' },
    }
    for (const [name, command] of Object.entries(commands)) {
      for (const bytes of [0, 1e6]) {
        lab.outputBytesMax = bytes
        await assertWhole(await lab.run(`${name}-${bytes}`, '', { container, command }))
      }
    }
  })
}

test('the tasks of a group lose nothing', slow, async () => {
  lab.switchUser = false
  for (const task of lab.group('group', { type: 'MESOS' }, { a: value, b: value }))
    await assertWhole(task)
})

test.run()
