/**
 * The usual alternative to entities: XState with its snapshots in PostgreSQL. A primary has two standbys, and each
 * commit waits for the disk of one. This process reads a row, runs the machine, and updates the row if it is unchanged.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { createActor } from 'xstate'
import { noteMachine } from '../../actors/bench-entities/index.ts'
import type { Put } from '../../src/bench/entities.ts'
import { freePort } from '../../src/host/up/occupied.ts'

/** The part of the package `pg` that is used here. */
interface Pool {
  query(
    query: string | { name: string; text: string },
    values?: unknown[],
  ): Promise<{ rowCount: number; rows: Array<{ snapshot: string; version: number }> }>
  end(): Promise<void>
}

export interface Postgres {
  readonly put: Put
  /** Of the servers and all their processes. */
  readonly pids: () => number[]
}

const versions = '/usr/lib/postgresql'
const host = '127.0.0.1'
const connections = 32
const startMs = 60_000
const select = { name: 'select', text: 'SELECT snapshot, version FROM notes WHERE id = $1' }
const update = {
  name: 'update',
  text: 'UPDATE notes SET snapshot = $3, version = version + 1 WHERE id = $1 AND version = $2',
}

/** The directory of the newest server (Debian: postgresql). Undefined if there is none. */
export function postgresPrograms(): string | undefined {
  return (existsSync(versions) ? readdirSync(versions) : [])
    .sort((a, b) => Number(b) - Number(a))
    .map((version) => join(versions, version, 'bin'))
    .find((programs) => existsSync(join(programs, 'initdb')))
}

export async function withPostgres(
  programs: string,
  rows: number,
  use: (postgres: Postgres) => Promise<void>,
): Promise<void> {
  const { Pool } = createRequire(import.meta.url)('pg')
  const port = await freePort(0)
  const pool: Pool = new Pool({ host, port, user: 'bench', database: 'postgres', max: connections })
  const cwd = mkdtempSync(join(tmpdir(), 'meseta-bench-'))
  // PostgreSQL refuses to run as root.
  const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined
  if (nobody) chownSync(cwd, nobody.uid, nobody.gid)
  const options = { cwd, env: {}, ...nobody }
  const run = (name: string, ...args: string[]) => execFileSync(join(programs, name), args, options)
  const servers: Array<{ pid: number; stop: () => Promise<unknown> }> = []
  const start = (directory: string, own: number) => {
    const address = ['-h', host, '-p', String(own), '-k', '']
    const args = ['-D', directory, ...address, '-c', 'synchronous_standby_names=ANY 1 (*)']
    const child = spawn(join(programs, 'postgres'), args, { ...options, stdio: 'ignore' })
    const exited = once(child, 'exit')
    servers.push({ pid: child.pid!, stop: async () => child.kill('SIGQUIT') && exited })
  }
  try {
    run('initdb', '-D', 'primary', '-U', 'bench', '--auth=trust', '--no-sync')
    start('primary', port)
    await untilRows(pool, 'SELECT 1', 1)
    for (const standby of ['first', 'second']) {
      const source = `host=${host} port=${port} user=bench`
      run('pg_basebackup', '-D', standby, '-d', source, '-R', '--checkpoint=fast')
      start(standby, await freePort(0))
    }
    await untilRows(pool, "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'quorum'", 2)
    await createNotes(pool, rows)
    // Opens all connections before the measurement begins.
    await Promise.all(Array.from({ length: connections }, () => pool.query('SELECT 1')))
    await use({
      put: (id, text) => put(pool, id, text),
      pids: () => servers.flatMap(({ pid }) => [pid, ...childrenOf(pid)]),
    })
  } finally {
    await pool.end()
    for (const { stop } of servers.reverse()) await stop()
    rmSync(cwd, { recursive: true, force: true })
  }
}

/** Snapshots are text, which PostgreSQL need not parse. Free space in each page spares updates of the index. */
async function createNotes(pool: Pool, rows: number): Promise<void> {
  await pool.query(
    'CREATE TABLE notes (id text PRIMARY KEY, version integer, snapshot text) WITH (fillfactor = 70)',
  )
  const initial = JSON.stringify(createActor(noteMachine).getPersistedSnapshot())
  const insert = 'INSERT INTO notes SELECT id::text, 0, $1 FROM generate_series(0, $2 - 1) id'
  await pool.query(insert, [initial, rows])
}

async function put(pool: Pool, id: string, text: string): Promise<number> {
  for (;;) {
    const { snapshot, version } = (await pool.query(select, [id])).rows[0]!
    const actor = createActor(noteMachine, { snapshot: JSON.parse(snapshot) }).start()
    actor.send({ type: 'PUT', body: { text } })
    const next = JSON.stringify(actor.getPersistedSnapshot())
    const { rowCount } = await pool.query(update, [id, version, next])
    if (rowCount === 1) return actor.getSnapshot().context.changes
  }
}

async function untilRows(pool: Pool, query: string, count: number): Promise<void> {
  const untilMs = performance.now() + startMs
  while ((await pool.query(query).catch(() => undefined))?.rowCount !== count) {
    if (performance.now() > untilMs) throw new Error(`PostgreSQL has not started: ${query}`)
    await pause(100)
  }
}

function childrenOf(pid: number): number[] {
  const listed = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1')
  return listed.split(' ').filter(Boolean).map(Number)
}
