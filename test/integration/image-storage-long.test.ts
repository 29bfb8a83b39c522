/** Storage in images: PostgreSQL as docs/run/databases.md runs it, and a folder of a Compose project. */
import { execFile } from 'node:child_process'
import { copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { parse } from 'smol-toml'
import { clusterFor } from '../support/cluster.ts'
import { librariesOf } from '../support/debian-images.ts'
import { dockerArchive } from '../support/image.ts'
import { Running } from '../support/meseta.ts'
import { imagesProblem, programProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('storage in an image')
const servers = '/usr/lib/postgresql'
/** Needs root, crun, skopeo and the Debian package `postgresql`. */
const withServer = test.skipIf(imagesProblem() ?? programProblem(servers))

const directory = temporaryDirectory('image-storage')
writeFileSync(join(directory, 'postgres-password'), 'sesame\n')
const cluster = clusterFor(test, { agents: 1, agentFlags: { 'secrets-dir': directory } })
const begin = (...args) => new Running(args, { MESETA_NATS_URL: cluster().natsUrl })

async function meseta(...args) {
  const { code, stdout, stderr } = await begin(...args).ended
  assert.is(code, 0, stderr)
  return stdout
}

/** Like the official image, it starts as root, and has a user that the host does not know. */
function postgresImage() {
  const version = readdirSync(servers).at(-1)
  const [bin, lib] = ['bin', 'lib'].map((name) => `${servers}/${version}/${name}`)
  const programs = [`${bin}/initdb`, `${bin}/postgres`]
  for (const name of ['chmod', 'chown', 'mv', 'rm', 'rmdir', 'setpriv', 'sync'])
    programs.push(`/bin/${name}`)
  programs.push(`${lib}/plpgsql.so`, `${lib}/dict_snowball.so`)
  const libraries = librariesOf(programs)
  const layer = temporaryDirectory('layer')
  for (const path of new Set([...programs, ...libraries])) {
    mkdirSync(dirname(layer + path), { recursive: true })
    copyFileSync(path, layer + path)
  }
  for (const path of [`/usr/share/postgresql/${version}`, '/usr/share/zoneinfo/Etc'])
    cpSync(path, layer + path, { recursive: true })
  return dockerArchive({ WorkingDir: '/srv/db', Env: [`PATH=/bin:${bin}`] }, layer, {
    'etc/passwd': 'postgres:x:5432:5432::/:/bin/sh\n',
    'etc/group': 'postgres:x:5432:\n',
  })
}

/** Waits until that version of the service answers. */
function ask(version, statement) {
  return until(
    async () => {
      const [instance] = JSON.parse(await meseta('service', 'info', 'db', '-o', 'json')).instances
      if (instance?.version !== version) return undefined
      const server = `postgresql://postgres:sesame@127.0.0.1:${instance.ports.db}`
      return (await promisify(execFile)('psql', [server, '-Atc', statement])).stdout.trim()
    },
    { what: `an answer of version ${version}`, timeoutMs: 120_000, intervalMs: 500 },
  )
}

withServer('it keeps its rows through a restart', { timeoutMs: 400_000 }, async () => {
  const scheduler = begin('start', 'scheduler', '--work-dir', join(directory, 'scheduler'))
  try {
    await scheduler.says(/became the leading scheduler/)
    const page = readFileSync(join(import.meta.dirname, '../../docs/run/databases.md'), 'utf8')
    const { service } = parse(/\[service\.db\][^`]+/.exec(page)[0])
    const db = {
      ...service.db,
      image: postgresImage(),
      storage: '200MB',
      update: { healthy_after: '1s' },
    }
    writeFileSync(join(directory, 'db.json'), JSON.stringify({ service: { db } }))
    await meseta('apply', '-f', join(directory, 'db.json'))
    await ask(1, "create table words as select 'kept'")
    await meseta('service', 'restart', 'db')
    assert.is(await ask(2, 'table words'), 'kept')
    await meseta('service', 'rm', 'db')
  } finally {
    scheduler.child.kill('SIGTERM')
    await scheduler.ended
  }
})

test.skipIf(imagesProblem())(
  'a folder of Compose keeps its writes, and gets later files',
  { timeoutMs: 200_000 },
  async () => {
    const scheduler = begin('start', 'scheduler', '--work-dir', join(directory, 'scheduler'))
    const project = temporaryDirectory('notes')
    const write = (path: string, text: string) => writeFileSync(join(project, path), text)
    const image = dockerArchive({ Env: ['PATH=/bin'], Volumes: { '/data': {} } })
    const script =
      'read day </data/day; echo $$day >>/data/rows; echo b >/app.conf; exec sleep 1000'
    const db = {
      image,
      user: '1234:1234',
      network_mode: 'none',
      command: ['sh', '-c', script],
      stop_grace_period: '0s',
      volumes: ['./data:/data', './app.conf:/app.conf'],
    }
    mkdirSync(join(project, 'data'))
    write('data/rows', 'sunday\n')
    write('app.conf', 'a\n')
    write(
      'compose.yaml',
      JSON.stringify({ name: 'notes', services: { db }, 'x-meseta': { folders: 'copy' } }),
    )
    write('bare.json', JSON.stringify({ service: { bare: { image, command: 'true' } } }))
    const rows = async () =>
      (await begin('service', 'exec', 'notes/db', '--', 'cat', '/data/rows', '/app.conf').ended)
        .stdout
    try {
      await scheduler.says(/became the leading scheduler/)
      for (const day of ['monday', 'tuesday']) {
        write('data/day', `${day}\n`)
        await meseta('apply', '-f', join(project, 'compose.yaml'))
        await until(async () => (await rows()).includes(day), {
          what: day,
          timeoutMs: 60_000,
          intervalMs: 500,
        })
      }
      assert.is(await rows(), 'sunday\nmonday\ntuesday\na\n')
      const { stderr } = await begin('apply', '-f', join(project, 'bare.json')).ended
      assert.match(stderr, /bare has no storage, but its image .* keeps data in \/data/)
      await meseta('remove', '-f', join(project, 'compose.yaml'))
    } finally {
      scheduler.child.kill('SIGTERM')
      await scheduler.ended
    }
  },
)

test.run()
