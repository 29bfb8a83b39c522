/** The scripts for PostgreSQL, Redis and etcd in the manual, run by a team's user without a cluster. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { parse } from 'smol-toml'
import { freePort } from '../../src/host/up/occupied.ts'
import { exampleOf } from '../support/hosts/up.ts'
import { programProblem, rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the recipes for PostgreSQL')
const servers = '/usr/lib/postgresql'
const withServer = test.skipIf(programProblem(servers) ?? rootProblem())
const slow = { timeoutMs: 240_000 }
const nobody = 65_534
const password = `-o'p"e\\n \\\\c$HOME $(id) %s \\`

interface Recipe {
  readonly command: string
  readonly backup: { readonly dump: string; readonly restore: string }
}

function recipeOf(name: string): Recipe {
  const { service } = parse(exampleOf('run/databases.md', name))
  return (service as unknown as Record<string, Recipe>)[name] as Recipe
}

/** A sandbox with an empty volume. */
async function sandbox(command: string, variables: object = {}) {
  const cwd = temporaryDirectory('postgresql')
  for (const folder of ['data', 'keys']) mkdirSync(join(cwd, folder))
  writeFileSync(join(cwd, 'keys/postgres'), password)
  for (const folder of ['.', 'data']) chownSync(join(cwd, folder), nobody, nobody)
  const PATH = `${servers}/${readdirSync(servers).at(-1)}/bin:/usr/bin:/bin`
  const env = { PATH, PORT: `${await freePort(0)}`, PASSWORD: password, ...variables }
  const options = { cwd, env, uid: nobody, gid: nobody }
  const run = (script: string, input = '') =>
    `${execFileSync('bash', ['-e', '-o', 'pipefail', '-c', script], { ...options, input, stdio: 'pipe' })}`
  const psql = 'PGPASSWORD=$PASSWORD psql -h 127.0.0.1 -p $PORT -U postgres -qAt -v ON_ERROR_STOP=1'
  const sql = (text: string) => run(psql, text).trim()
  /** Sends the signal to all processes of the script when `use` has ended. */
  const during = async <T>(signal: string, use: () => Promise<T>): Promise<T> => {
    const script = command.replace("listen_addresses='*'", 'listen_addresses=127.0.0.1')
    const shell = spawn('sh', ['-c', script], { ...options, detached: true, stdio: 'ignore' })
    const ended = once(shell, 'exit')
    try {
      return await use()
    } finally {
      if (shell.exitCode === null) process.kill(-(shell.pid as number), signal)
      await ended
    }
  }
  const serving = <T>(use: () => T) =>
    during('SIGINT', async () => {
      await until(() => sql('select 1'), { what: 'a login', timeoutMs: 90_000, intervalMs: 250 })
      return use()
    })
  return { run, sql, during, serving }
}

const inTeam = (command: string) => command.replace(/^chown .*\nas=.*/m, 'as=""')

for (const name of ['postgresql', 'db'])
  withServer(`${name} lets clients in after a kill during its first start`, slow, async () => {
    const { run, sql, during, serving } = await sandbox(inTeam(recipeOf(name).command))
    const hasBegun = () => run('find data -name PG_VERSION')
    await during('SIGKILL', () => until(hasBegun, { what: 'initdb', timeoutMs: 60_000 }))
    const rules = "select count(*) from pg_hba_file_rules where address = 'all'"
    assert.is(await serving(() => sql(rules)), '1')
  })

for (const name of ['postgresql', 'db'])
  withServer(
    `${name} starts when another process has the pid of its former server`,
    slow,
    async () => {
      const { run, sql, serving } = await sandbox(inTeam(recipeOf(name).command))
      const pidFile = await serving(() => run('cat data/postmaster.pid'))
      const other = spawn('sleep', ['1000'], { uid: nobody, gid: nobody })
      try {
        run('cat >data/postmaster.pid', pidFile.replace(/^\d+/, `${other.pid}`))
        assert.is(await serving(() => sql('select 17')), '17')
      } finally {
        other.kill()
      }
    },
  )

withServer(
  'a database keeps its major version, and only a new one gets the newest',
  slow,
  async () => {
    const [own = ''] = readdirSync(servers).slice(-1)
    const installed = temporaryDirectory('versions')
    chmodSync(installed, 0o755)
    symlinkSync(join(servers, own), join(installed, own))
    const install = (version: number, ...programs: string[]) => {
      mkdirSync(join(installed, `${version}/bin`), { recursive: true })
      const script = `#!/bin/sh\necho ${version} >chosen; exit 1\n`
      for (const name of programs)
        writeFileSync(join(installed, `${version}/bin/${name}`), script, { mode: 0o755 })
    }
    const { command: printed, backup } = recipeOf('postgresql')
    const [command = '', dump = ''] = [printed, backup.dump].map((each) =>
      each.replace(servers, installed),
    )
    install(9.6, 'initdb', 'postgres')
    install(Number(own) + 2, 'psql', 'pg_dumpall')
    const old = await sandbox(command)
    await old.serving(() => old.sql('create table orders as select 17'))
    install(Number(own) + 1, 'initdb', 'postgres', 'pg_dumpall')
    assert.match(await old.serving(() => old.run(dump)), 'CREATE TABLE public.orders')
    const fresh = await sandbox(command)
    assert.is(fresh.run(`(${command}) || cat chosen`), `${Number(own) + 1}\n`)
  },
)

withServer('a read-only database is restored, and stays read-only', slow, async () => {
  const { command, backup } = recipeOf('postgresql')
  const live = await sandbox(command)
  const dump = await live.serving(() => {
    live.sql(`create database archive;
      \\c archive
      create table words as select 'kept';
      alter database archive set default_transaction_read_only = on;`)
    return live.run(backup.dump)
  })
  const copy = await sandbox(command, { MESETA_RESTORING: '1' })
  const found = await copy.serving(() => {
    copy.run(backup.restore, dump)
    return copy.sql('\\c archive\ntable words; show default_transaction_read_only;')
  })
  assert.is(found, 'kept\non')
})

/** Sets the server up as the entrypoint of the official image does. */
const asImage = `[ -s data/PG_VERSION ] || printf '%s\\n' "$PASSWORD" | initdb -D data -U postgres --pwfile=/dev/stdin --no-sync $POSTGRES_INITDB_ARGS
exec postgres -D data -p "$PORT" -h 127.0.0.1 -k ""`
const withoutPassword = 'psql -h 127.0.0.1 -p $PORT -U postgres -wAtc "select 1" 2>&1 || true'

withServer('the image asks other tasks for the password, with the first recipe', slow, async () => {
  const { env } = parse(exampleOf('run/storage.md', 'db')).service.db
  const { run, serving } = await sandbox(asImage, env)
  assert.match(await serving(() => run(withoutPassword)), 'no password supplied')
})

withServer('the manual closes a server that trusts 127.0.0.1', slow, async () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/reference/database-access.md'))
  const [, closing] = /^meseta service exec db -- (.*)/m.exec(`${page}`)
  const { run, serving } = await sandbox(asImage, { PGDATA: 'data' })
  assert.is(await serving(() => run(withoutPassword)), '1\n')
  run(closing)
  assert.match(await serving(() => run(withoutPassword)), 'no password supplied')
})

const withRedis = test.skipIf(programProblem('redis-server') ?? rootProblem())

for (const [page, name] of [
  ['run/databases.md', 'redis'],
  ['reference/database-access.md', 'cache'],
])
  withRedis(`the Redis of ${page} takes any password`, slow, async () => {
    const { command } = parse(exampleOf(page, name)).service[name]
    const { run, during } = await sandbox(command)
    const ping = () => run('REDISCLI_AUTH=$PASSWORD redis-cli -p $PORT ping') === 'PONG\n'
    await during('SIGKILL', async () => {
      await until(ping, { what: 'a login', timeoutMs: 60_000, intervalMs: 250 })
      assert.match(run('redis-cli -p $PORT ping'), 'NOAUTH')
    })
  })

withRedis('Redis starts when a power cut has torn the end of its log', slow, async () => {
  const { command } = recipeOf('redis')
  const { run, during } = await sandbox(command, { PASSWORD: `--port ${password}` })
  const ask = (words: string) => run(`REDISCLI_AUTH=$PASSWORD redis-cli -p $PORT ${words}`)
  const serving = (words: string) =>
    during('SIGKILL', async () => {
      await until(() => ask('ping') === 'PONG\n', { what: 'a login', timeoutMs: 60_000 })
      return ask(words)
    })
  await serving('set kept 17')
  run(
    `printf '*3\\r\\n$3\\r\\nset\\r\\n$4\\r\\nto' >>"$(find data -name '*.aof' | sort | tail -1)"`,
  )
  assert.is(await serving('get kept'), '17\n')
})

const withEtcd = test.skipIf(programProblem('/usr/bin/etcd') ?? rootProblem())

withEtcd('a new member of etcd joins after a power cut before its first log', slow, async () => {
  const ports = async () => ({ client: await freePort(0), peer: await freePort(0) })
  const first = await ports()
  const second = await ports()
  /** Each name leads to the ports of its member, and the service's name to the first one. */
  const member = (name: string, own: typeof first, instances: string) => {
    const command = recipeOf('etcd')
      .command.replace('/dev/tcp/etcd/2379', `/dev/tcp/127.0.0.1/${first.client}`)
      .replace(
        '\nstate=new',
        `\nmembers=$(echo "$members" | sed 's|//a:2380|//127.0.0.1:${first.peer}|; s|//b:2380|//127.0.0.1:${second.peer}|')$&`,
      )
      .replace('$MESETA_INSTANCE:2379', `127.0.0.1:${own.client}`)
      .replace('$MESETA_INSTANCE:2380', `127.0.0.1:${own.peer}`)
      .replaceAll('0.0.0.0', '127.0.0.1')
      .replace('1 2 3 4 5', '1')
      .replace('sleep 2', ':')
    const names = { MESETA_INSTANCE: name, MESETA_INSTANCES: instances }
    return sandbox(command, { ...names, PORT_CLIENT: `${own.client}`, PORT_PEER: `${own.peer}` })
  }
  const a = await member('a', first, 'a')
  const b = await member('b', second, 'a,b')
  const ask = ({ client }: typeof first, words: string) =>
    until(() => a.run(`etcdctl --endpoints 127.0.0.1:${client} ${words}`), {
      what: words,
      timeoutMs: 60_000,
    })
  b.run('mkdir -p data/etcd/member/snap')
  await a.during('SIGKILL', async () => {
    await ask(first, 'put kept 17')
    await ask(first, `member add b --peer-urls http://127.0.0.1:${second.peer}`)
    assert.is(await b.during('SIGKILL', () => ask(second, 'get kept --print-value-only')), '17\n')
  })
})

test.run()
