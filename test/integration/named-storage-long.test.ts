/** Named storage in real containers on two agents. Each test builds on the one before. */
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { dockerArchive } from '../support/image.ts'
import { meseta, Running } from '../support/meseta.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('named storage in containers')
const withImages = test.skipIf(imagesProblem())
const directory = temporaryDirectory('named-storage')
const cluster = clusterFor(test, { agents: 2 })
const slow = { timeoutMs: 300_000 }
const env = () => ({ MESETA_NATS_URL: cluster().natsUrl, MESETA_REQUEST_TIMEOUT_MS: '60000' })
const file = join(directory, 'shop.json')
const saved = join(directory, 'web.tar')
let scheduler: Running
let image: string

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, env())
  assert.is(code, 0, stderr)
  return stdout
}

/** The directories of the volumes whose ids have this part, on all agents. */
function volumes(part: string): string[] {
  return ['agent-1', 'agent-2'].flatMap((agent) => {
    const role = join(cluster().directory, agent, 'volumes/roles/shop')
    const names = existsSync(role) ? readdirSync(role) : []
    return names.filter((name) => name.includes(part)).map((name) => join(role, name))
  })
}

const inMedia = (path = '') => join(volumes('media')[0] ?? '/missing', path)
const agentOf = (path = '') => /agent-\d/.exec(path)?.[0]

function has(path: () => string, text: string): Promise<unknown> {
  return until(() => readFileSync(path(), 'utf8') === text, { what: `${text} in ${path}`, ...slow })
}

test.before(async () => {
  const flags = ['--work-dir', join(directory, 'scheduler'), '--lease-ms', '30000']
  scheduler = new Running(['start', 'scheduler', ...flags], env())
  await scheduler.says(/became the leading scheduler/)
})

test.after(async () => {
  scheduler.child.kill('SIGTERM')
  await scheduler.ended
})

withImages('tasks mount it whole, in parts, nested and read-only', slow, async () => {
  const layer = temporaryDirectory('layer')
  mkdirSync(join(layer, 'media'))
  writeFileSync(join(layer, 'media/logo'), 'from the image\n')
  chownSync(join(layer, 'media'), 999, 999)
  chmodSync(layer, 0o755)
  chmodSync(join(layer, 'media'), 0o751)
  image = dockerArchive({ User: '999:999', Env: ['PATH=/bin'] }, layer)
  const [media, cache] = ['media', 'cache'].map((name) => ({ name, size: 10 }))
  const inImage = { image, image_user: true }
  const stays = (command: string) => ({
    command: `${command}; exec sleep 600`,
    kill_grace: 1,
    update: { healthy_after: 0 },
  })
  const service = {
    web: {
      ...inImage,
      ...stays('cat /media/logo > /media/web-$MESETA_INDEX'),
      count: 2,
      storage: { '/media': media },
    },
    worker: {
      ...inImage,
      ...stays('(touch /all/x || cat /all/logo /all/tmp/note) > /out/seen 2> /dev/null'),
      after: ['web'],
      storage: {
        '/all/tmp': cache,
        '/all': { name: 'media', read_only: true },
        '/out': { name: 'media', subpath: 'a/b' },
      },
      init: {
        note: {
          ...inImage,
          command: 'echo from the init task > /c/note',
          storage: { '/c': cache, '/t': { name: 'media', subpath: 'tmp' } },
        },
      },
    },
    plain: {
      ...stays('(touch all/x || cat all/logo) > out/seen 2> /dev/null'),
      after: ['web'],
      place: { same_host: 'shop' },
      storage: {
        all: { name: 'media', read_only: true },
        out: { name: 'media', subpath: 'plain' },
      },
    },
    db: { ...stays('echo start >> data/starts'), place: { same_host: 'shop' }, storage: 10 },
  }
  writeFileSync(file, JSON.stringify({ role: 'shop', service }))
  await run('apply', '-f', file)
  for (const path of ['web-0', 'web-1', 'plain/seen'])
    await has(() => inMedia(path), 'from the image\n')
  await has(() => inMedia('a/b/seen'), 'from the image\nfrom the init task\n')
  const { uid, mode } = statSync(inMedia())
  assert.equal([uid, mode & 0o777], [999, 0o751])
  assert.match(await run('service', 'storage', 'shop/web'), inMedia())
})

withImages('a subpath does not follow a link', slow, async () => {
  symlinkSync(directory, inMedia('link'))
  const storage = { '/out': { name: 'media', subpath: 'link/below' } }
  const linked = { image, command: 'sleep 600', storage }
  writeFileSync(
    join(directory, 'linked.json'),
    JSON.stringify({ role: 'shop', service: { linked } }),
  )
  await run('apply', '-f', join(directory, 'linked.json'))
  const refuses = async () =>
    /link, which is a link/.test(await run('service', 'info', 'shop/linked'))
  await until(refuses, { what: 'the refusal', intervalMs: 1000, ...slow })
  assert.not.ok(existsSync(join(directory, 'below')))
  await run('service', 'rm', 'shop/linked')
})

withImages('it is saved and restored for all that mount it', slow, async () => {
  writeFileSync(inMedia('photo'), 'before')
  await run('service', 'save', 'shop/web', '--file', saved)
  writeFileSync(inMedia('photo'), 'after')
  await run('storage', 'restore', 'shop/media', '--file', saved, '--yes')
  assert.is(readFileSync(inMedia('photo'), 'utf8'), 'before')
})

withImages('a directory is packed, and restored with its owners', slow, async () => {
  const copy = join(directory, 'a=copy')
  execFileSync('cp', ['-a', inMedia(), copy])
  writeFileSync(join(copy, 'rescued'), 'by hand')
  const refusal = async (...args: string[]) => (await meseta(['storage', 'pack', ...args])).stderr
  assert.match(await refusal(copy, '--file', join(copy, 'a.tar')), 'must be outside')
  assert.match(await refusal(copy, copy, '--file', saved), 'write VOLUME=DIRECTORY')
  assert.match(await refusal(file, '--file', saved), 'is not a directory')
  assert.match(await refusal(copy, '--file', saved), /not an earlier save.*--force/s)
  await run('storage', 'pack', copy, '--file', saved, '--force')
  await run('storage', 'restore', 'shop/media', '--file', saved, '--yes')
  assert.is(readFileSync(inMedia('rescued'), 'utf8'), 'by hand')
  assert.is(statSync(inMedia()).uid, 999)
})

withImages('a move takes the whole group along', slow, async () => {
  const source = agentOf(inMedia())
  await has(() => join(volumes('db-0')[0] ?? '', 'starts'), 'start\n')
  const move = ['service', 'move', 'shop/web']
  assert.match((await meseta(move, env())).stderr, /--yes.*a restore of shop.media has replaced/)
  await run(...move, '--yes')
  // The move waits only briefly for the source to delete its copies.
  await until(() => volumes('shop').length <= 3, { what: 'the old copies to go', ...slow })
  const agents = volumes('shop').map(agentOf)
  assert.equal([agents.length, agents.includes(source)], [3, false])
  assert.is(readFileSync(inMedia('photo'), 'utf8'), 'before')
  await has(() => join(volumes('db-0')[0] ?? '', 'starts'), 'start\nstart\n')
  rmSync(inMedia('a/b/seen'), { force: true })
  await run('service', 'restart', 'shop/worker')
  await has(() => inMedia('a/b/seen'), 'from the image\nfrom the init task\n')
})

withImages('it is deleted with its reservation once nothing else mounts it', slow, async () => {
  for (const name of ['worker', 'db']) await run('service', 'rm', `shop/${name}`)
  for (const name of ['worker', 'db']) await run('service', 'wipe', `shop/${name}`, '--yes')
  // The master answers before the agent has deleted the directories.
  await until(() => volumes('shop').length === 1, { what: 'one volume', ...slow })
  assert.equal(volumes('shop'), volumes('media'))
  const { stderr } = await meseta(['storage', 'rm', 'shop/media', '--yes'], env())
  assert.match(stderr, /in use by service shop\/web, service shop\/plain/)
  for (const name of ['web', 'plain']) await run('service', 'rm', `shop/${name}`)
  const volume = (await run('volume', 'ls', '-o', 'name')).trim()
  const asks = async () =>
    /--yes.* the storage shop\/media/.test((await meseta(['volume', 'rm', volume], env())).stderr)
  await until(asks, { what: '"volume rm" to ask for --yes', ...slow })
  await run('storage', 'rm', 'shop/media', '--yes')
  await until(() => volumes('shop').length === 0, { what: 'no volume', ...slow })
  assert.is(await run('reservation', 'ls', '-o', 'name'), '')
})

withImages('its first writer gets it, also after a task that reads a subpath', slow, async () => {
  const task = { image, image_user: true, kill_grace: 1, update: { healthy_after: 0 } }
  const service = {
    reader: {
      ...task,
      command: 'exec sleep 600',
      storage: { '/site': { name: 'pages', size: 10, subpath: 'public', read_only: true } },
    },
    writer: {
      ...task,
      command: 'echo a > /all/a && echo b > /all/public/b; exec sleep 600',
      after: ['reader'],
      storage: { '/all': { name: 'pages' } },
    },
  }
  writeFileSync(file, JSON.stringify({ role: 'shop', service }))
  await run('apply', '-f', file)
  await has(() => join(volumes('pages')[0] ?? '', 'public/b'), 'b\n')
})

withImages('a restore warns if what mounts the storage can run on no host', slow, async () => {
  const storage = { data: { name: 'homeless', size: 10 } }
  const stray = { command: 'sleep 600', place: { on: { host: 'nowhere' } }, storage }
  const document = join(directory, 'stray.json')
  writeFileSync(document, JSON.stringify({ role: 'shop', service: { stray } }))
  await run('apply', '-f', document)
  const restore = ['storage', 'restore', 'shop/homeless', '--file', saved, '--yes']
  const { code, stderr } = await meseta(restore, env())
  assert.is(code, 0, stderr)
  assert.match(stderr, /warning: the data is on .*not nowhere for shop.stray/)
})

withImages('the list warns of storage whose agent is gone', slow, async () => {
  const warnings = async () => (await meseta(['storage', 'ls'], env())).stderr
  assert.is(await warnings(), '')
  const all = JSON.parse(await run('storage', 'ls', '-o', 'json'))
  const { location } = all.find(({ name }) => name === 'shop/pages')
  await run('agent', 'gone', location.agent_id, '--yes')
  assert.match(await warnings(), 'the data of shop/pages is unreachable or gone')
})

test.run()
