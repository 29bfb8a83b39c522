/** Secrets of tasks: where they are, and where they never are. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { systemDisk } from '../../src/adapters/storage/disk.ts'
import { entriesBelow } from '../../src/adapters/storage/tree.ts'
import { seal } from '../../src/security/secrets/index.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { dockerArchive } from '../support/image.ts'
import { imagesProblem, linuxProblem, rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('secrets')
const slow = { timeoutMs: 120_000 }
const inLinux = test.skipIf(linuxProblem())
const withImages = test.skipIf(imagesProblem())

const labs: ContainerLab[] = []
async function start(): Promise<ContainerLab> {
  const secrets_dir = temporaryDirectory('secrets')
  mkdirSync(join(secrets_dir, 'eng/web'), { recursive: true })
  for (const [path, text] of Object.entries({
    db: 'of all\r\n',
    'eng/db': '{"password": "of eng"}\n',
    'ops/key': 'of ops',
  })) {
    mkdirSync(join(secrets_dir, path, '..'), { recursive: true })
    writeFileSync(join(secrets_dir, path), text)
  }
  const lab = await ContainerLab.start({ secrets_dir })
  labs.push(lab)
  return lab
}
test.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

const byValue = (text: string) =>
  ({ type: 'VALUE', value: { data: new TextEncoder().encode(text) } }) as const
const byName = (name: string, key?: string) =>
  ({ type: 'REFERENCE', reference: { name, ...(key && { key }) } }) as const

interface Given {
  readonly env?: Readonly<Record<string, object>>
  readonly files?: Readonly<Record<string, object>>
  readonly role?: string
  readonly image?: string
}

/** A task as its agent holds it. */
function taskWith(
  value: string,
  { env = {}, files = {}, role = '*', image }: Given,
  more: object = {},
): Partial<TaskInfo> {
  const variables = Object.entries(env).map(([name, secret]) => ({ name, type: 'SECRET', secret }))
  const volumes = Object.entries(files).map(([container_path, secret]) => ({
    mode: 'RO',
    container_path,
    source: { type: 'SECRET', secret },
  }))
  const mesos = image && { image: { type: 'DOCKER', docker: { name: image } } }
  return seal({
    command: { value, environment: { variables } },
    container: { type: 'MESOS', volumes, ...(mesos && { mesos }) },
    resources: [
      { name: 'cpus', type: 'SCALAR', scalar: { value: 0.1 }, allocation_info: { role } },
    ],
    ...more,
  } as Partial<TaskInfo>)
}

const output = ({ sandbox }: LabTask) => readFileSync(join(sandbox, 'stdout'), 'utf8')

/** Files of a directory that hold the text; links are not followed. */
function filesWith(text: string, directory: string): string[] {
  return entriesBelow(directory)
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => readFileSync(path).includes(text))
}

/** All agents of the machine share the folders in memory, so note what those of this file make. */
const made = new Set<string>()
const { makeDirectory } = systemDisk
systemDisk.makeDirectory = (path, mode) => {
  const [directory] = /^\/(?:dev\/shm|run\/meseta-secrets)\/[^/]+/.exec(path) ?? []
  if (directory !== undefined) made.add(directory)
  return makeDirectory(path, mode)
}

/** Directories of containers that have secrets. */
const inMemory = () => [...made].filter((directory) => existsSync(directory))

inLinux('a task has them as variables and files, which are in memory only', slow, async () => {
  const lab = await start()
  const before = inMemory()
  const secret = 'very secret value'
  const given = { env: { TOKEN: byValue(secret) }, files: { 'keys/tls': byValue(secret) } }
  const script = 'test "$TOKEN" = "$(cat keys/tls)" && echo same; exec sleep 600'
  const task = await lab.run('t', '', taskWith(script, given))
  await until(() => output(task) === 'same\n', { what: 'the task to compare both' })
  assert.equal(filesWith(secret, lab.directory), [])
  assert.is(inMemory().length, before.length + 1)
  task.kill()
  await task.ended()
  assert.equal(inMemory(), before)
})

const asRoot = test.skipIf(rootProblem() ?? linuxProblem())
asRoot("a user's files are not in /dev/shm, where a logout would delete them", slow, async () => {
  const lab = await start()
  const given = { files: { key: byValue('abc') } }
  const task = await lab.run('t', '', taskWith('realpath key; stat -f -c %T key', given))
  await task.ended()
  assert.match(output(task), /^\/run\/meseta-secrets\/.*\ntmpfs\n$/)
})

inLinux('by name, those of its role come first, and those of other roles never', slow, async () => {
  const lab = await start()
  const show = 'printf "%s." "$DB"'
  const ended = async (id: string, role: string, secret: object) => {
    const task = await lab.run(id, '', taskWith(show, { env: { DB: secret }, role }))
    const { state, message } = await task.ended()
    return state === 'TASK_FINISHED' ? output(task) : message
  }
  assert.is(await ended('web', 'eng/web', byName('db', 'password')), 'of eng.')
  assert.is(await ended('ops', 'ops', byName('db')), 'of all.')
  assert.match(await ended('key', 'eng', byName('key')), 'no secret key for the role eng')
  assert.match(await ended('up', 'eng', byName('../ops/key')), 'is not the name of a secret')
  assert.match(
    await ended('no', 'eng', byName('db', 'user')),
    'not a JSON object with the text "user"',
  )
})

inLinux('checks have them, also after the agent was restarted', slow, async () => {
  const lab = await start()
  const environment = { variables: [{ name: 'TOKEN', type: 'SECRET', secret: byValue('x') }] }
  const health_check = {
    type: 'COMMAND',
    command: { value: 'test "$TOKEN" = abc', environment },
    delay_seconds: 0,
    interval_seconds: 0.1,
    consecutive_failures: 1,
  }
  const given = { env: { TOKEN: byValue('abc') } }
  const task = await lab.run('t', '', taskWith('exec sleep 600', given, { health_check }))
  const isHealthy = () => task.statuses.at(-1)?.healthy === true
  await until(isHealthy, { what: 'the first check' })
  task.statuses.length = 1
  await lab.restart()
  await until(isHealthy, { what: 'a check after the restart' })
})

withImages('a task in an image has them, and its runtime writes them nowhere', slow, async () => {
  const lab = await start()
  const before = inMemory()
  const secret = 'another secret value'
  const given = { env: { TOKEN: byValue(secret) }, files: { '/run/tls': byValue(secret) } }
  const script = 'test "$TOKEN" = "$(cat /run/tls)" && echo same; exec sleep 600'
  const image = dockerArchive({ Env: ['PATH=/bin'] })
  const health_check = {
    type: 'COMMAND',
    command: { value: 'test -n "$TOKEN"' },
    delay_seconds: 0,
    interval_seconds: 0.1,
    consecutive_failures: 1,
  }
  const task = await lab.run('t', '', taskWith(script, { ...given, image }, { health_check }))
  const isHealthy = () => task.statuses.at(-1)?.healthy === true
  await until(() => isHealthy() && output(task) === 'same\n', { what: 'the task' })
  // The files of its checks come and go, and a search throws if one is gone before it is read.
  const found = await until(() => filesWith(secret, lab.directory), {
    what: 'a search of all files',
  })
  assert.equal(found, [])
  task.kill()
  await task.ended()
  assert.equal(inMemory(), before)
})

inLinux('an agent that dies while it prepares them leaves none', slow, async () => {
  const lab = await start()
  const before = inMemory()
  const given = { env: { TOKEN: byValue('abc') }, files: { tls: byValue('abc') } }
  for (let nth = 1, isRunning = false; !isRunning; nth += 2) {
    let count = 0
    lab.before = async () => {
      if (++count >= nth) await new Promise(() => {})
    }
    const task = await lab.run(`t${nth}`, '', taskWith('exec sleep 600', given))
    await until(() => count >= nth || task.statuses.length > 1, { what: `step ${nth}` })
    isRunning = count < nth
    lab.before = undefined
    await lab.restart()
    task.kill()
    await task.ended()
    assert.equal(inMemory(), before, `step ${nth}`)
  }
})

test.run()
