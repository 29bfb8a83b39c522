/** PostgreSQL in an image, with storage, in a cluster with logins, while a client keeps writing. */
import { execFile } from 'node:child_process'
import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { GetAgents } from '../../protocol/operator/index.ts'
import { clusterFor } from '../support/cluster.ts'
import { layerOf, postgresql } from '../support/debian-images.ts'
import { dockerArchive } from '../support/image.ts'
import { meseta, Running } from '../support/meseta.ts'
import { imagesProblem, programProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('PostgreSQL in an image')
const directory = temporaryDirectory('postgresql')
const password = 'open sesame'
writeFileSync(join(directory, 'postgres-password'), password)
const cluster = clusterFor(test, { secured: true, agentFlags: { 'secrets-dir': directory } })

const { bin } = postgresql
const patient = { timeoutMs: 120_000, intervalMs: 200 }

/** The host's server and its libraries, with a working directory and a stop signal of its own. */
function image(): string {
  const layer = layerOf(postgresql.programs, [...postgresql.files, '/etc/passwd'])
  mkdirSync(join(layer, 'var/lib/postgresql'), { recursive: true })
  const Env = [`PATH=${bin}:/bin`]
  return dockerArchive({ Env, WorkingDir: '/var/lib/postgresql', StopSignal: 'SIGINT' }, layer)
}

const document = (archive: string, connections: number) => `
[service.db]
image = "${archive}"
user = "postgres"
command = '''
test -s data/pg/PG_VERSION ||
  echo "$PASSWORD" | initdb -D data/pg -A scram-sha-256 --pwfile=/dev/fd/0 --no-locale || exit 1
exec postgres -D data/pg -p "$PORT" -k "" -h 127.0.0.1 -N ${connections}
'''
secrets = { PASSWORD = "postgres-password" }
mem = "512MB"
ports = ["sql"]
storage = "500MB"
kill_grace = "1m"
update = { healthy_after = "1s" }
`

function loginOf(name: string): NodeJS.ProcessEnv {
  const file = join(dirname(cluster().login.credentialsFile ?? ''), `${name}.creds`)
  return { MESETA_NATS_URL: cluster().natsUrl, MESETA_NATS_CREDENTIALS: file }
}

async function as(login: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, loginOf(login))
  assert.is(code, 0, stderr)
  return stdout
}

async function apply(text: string): Promise<void> {
  writeFileSync(join(directory, 'db.toml'), text)
  await as('operator', 'apply', '-f', join(directory, 'db.toml'))
}

async function instance() {
  return JSON.parse(await as('operator', 'service', 'info', 'db', '-o', 'json')).instances[0]
}

async function psql(text: string): Promise<string> {
  const port = String((await instance()).ports.sql)
  const args = ['-h', '127.0.0.1', '-p', port, '-U', 'postgres', '-Atc', text]
  const env = { ...process.env, PGPASSWORD: password }
  return (await promisify(execFile)(`${bin}/psql`, args, { env })).stdout.trim()
}

/** Retries until the server answers. */
function sql(text: string): Promise<string> {
  return until(() => psql(text), { what: `the server to answer "${text}"`, ...patient })
}

let scheduler: Running | undefined

test.after(async () => {
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
})

const withServer = test.skipIf(imagesProblem() ?? programProblem(bin))

withServer(
  'every committed row survives an update, maintenance and a restored registry',
  { timeoutMs: 400_000 },
  async () => {
    // The server runs as a user of its own.
    chmodSync(cluster().directory, 0o755)
    const node = ['--name', 'scheduler', 'scheduler', '--work-dir', join(directory, 'scheduler')]
    scheduler = new Running(['start', ...node], loginOf('scheduler'))
    await scheduler.says(/became the leading scheduler/)
    const archive = image()
    await apply(document(archive, 20))
    await sql('create table if not exists numbers (n int primary key)')

    let committed = 0
    let isWriting = true
    const writing = (async () => {
      while (isWriting) {
        await sql(`insert into numbers values (${committed + 1}) on conflict do nothing`)
        committed++
      }
    })()
    const moreRows = async (when: string) => {
      const wanted = committed + 3
      const more = until(() => committed >= wanted, { what: `rows ${when}`, ...patient })
      await Promise.race([more, writing])
    }
    try {
      await moreRows('at first')
      // The backup is older than the agent's id and the last leaders.
      const backup = join(directory, 'registry.json')
      await as('admin', 'registry', 'save', backup)

      // After SIGTERM the server would wait for this client until it is killed.
      const lingering = psql('select pg_sleep(600)').catch((error: Error) => error.message)
      const sleepers = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
      await until(async () => (await sql(sleepers)) === '1', { what: 'the client', ...patient })
      await apply(document(archive, 30))
      assert.match(await lingering, 'terminating connection due to administrator command')
      const isUpdated = async () => (await sql('show max_connections')) === '30'
      await until(isUpdated, { what: 'the new version', ...patient })
      await moreRows('after the update')

      const { agent_id } = await instance()
      await as('admin', 'maintenance', 'schedule', 'agent-1', '--in', '2h', '--for', '30m')
      await as('admin', 'maintenance', 'start', 'agent-1', '--yes')
      await cluster().ended('agent-1')
      await as('admin', 'maintenance', 'stop', 'agent-1')
      await cluster().start('agent-1')
      await moreRows('after the maintenance')
      const before = await instance()
      assert.is.not(before.agent_id, agent_id)

      for (const isLost of [false, false, true]) {
        await cluster().agentsActive(1)
        await cluster().kill('master')
        if (isLost) rmSync(join(cluster().directory, 'master'), { recursive: true })
        await cluster().start('master')
      }
      await until(() => cluster().client.master(GetAgents), { what: 'a leader', ...patient })
      await as('admin', 'registry', 'restore', backup)
      await cluster().agentsActive(1)
      await moreRows('after the restore')
      assert.is((await instance()).task_id, before.task_id, 'the server kept running')

      await apply(document(archive, 20))
      const isBack = async () => (await sql('show max_connections')) === '20'
      await until(isBack, { what: 'an update under the restored registry', ...patient })
    } finally {
      isWriting = false
      await writing
    }
    assert.is(await sql('select count(*), max(n) from numbers'), `${committed}|${committed}`)
  },
)

test.run()
