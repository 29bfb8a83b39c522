/** The data of services in a backup: its file, the field that asks for it, and what it leaves out. */

import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Draft } from '../../src/backup/archive.ts'
import { uncoveredIn } from '../../src/backup/data/coverage.ts'
import { findCommand } from '../../src/backup/data/dump.ts'
import type { SavedData } from '../../src/backup/data/part.ts'
import { markRestore, unfinishedRestore } from '../../src/backup/data/unrestored.ts'
import { encodeBackup } from '../../src/backup/file.ts'
import { withBackup } from '../../src/backup/index.ts'
import { readSection } from '../../src/backup/sections.ts'
import { sessionProgram } from '../../src/base/perl-programs.ts'
import { type Known, remainsOf } from '../../src/host/authority/lost-hosts.ts'
import { service } from '../../src/workloads/service-spec.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('data in backups')
const frames = [randomBytes(500), randomBytes(500)]

/** Its first section fails. */
async function savedFile(): Promise<string> {
  const path = join(temporaryDirectory('archive'), 'backup')
  const draft = new Draft(path)
  const failing = draft.add(async (writer) => {
    writer.write(randomBytes(9000))
    throw new Error('cut off')
  })
  assert.is(await failing.catch(({ message }) => message), 'cut off')
  const section = await draft.add(async (writer) => {
    for (const frame of frames) writer.write(frame)
  })
  const content = { service: 'db', source: 'dump', section }
  const parts = [{ name: 'data:db', kind: 'data', content }]
  await draft.finish(encodeBackup({ cluster: 'meseta', saved: '2030-01-01T00:00:00Z', parts }))
  draft.discard()
  return path
}

const read = (path: string, passphraseFile = '') =>
  withBackup(path, passphraseFile, async ({ parts }, descriptor) => [
    ...readSection(descriptor, (parts[0]!.content as SavedData).section),
  ]).catch(({ message }) => message)

test('a file has its data encrypted, and nothing of a section that failed', async () => {
  const path = await savedFile()
  assert.equal(await read(path), frames)
  assert.not.ok(readFileSync(path).includes(frames[0]!.subarray(0, 16)))
  assert.ok(readFileSync(path).length < 2000)
  assert.equal(readdirSync(dirname(path)), ['backup'])
})

test('a stored file of the format "meseta backup 3" opens', async () => {
  const passphraseFile = join(temporaryDirectory('sample'), 'passphrase')
  writeFileSync(passphraseFile, 'example passphrase', { mode: 0o600 })
  const found = await read(join(import.meta.dirname, '../data/format-3.backup'), passphraseFile)
  assert.equal(found, [Buffer.from('first row\n'), Buffer.from('second row\n')])
})

test('a file that is changed or cut off anywhere is refused', async () => {
  const path = await savedFile()
  const whole = readFileSync(path)
  for (let at = 30; at < whole.length; at += 37) {
    for (const bytes of [whole.subarray(0, at), whole.with(at, whole[at]! ^ 1)]) {
      writeFileSync(path, bytes)
      assert.match(await read(path), /damaged|later release/)
    }
  }
})

test('a command whose output its host cannot store does not succeed', () => {
  const exitCodeIn = (directory: string) =>
    spawnSync('perl', [
      '-e',
      sessionProgram,
      directory,
      `${process.pid}`,
      '',
      '',
      '/bin/echo',
      'row',
    ]).status
  const directory = temporaryDirectory('session')
  assert.equal([exitCodeIn(directory), exitCodeIn(join(directory, 'missing'))], [0, 74])
})

const parsed = (fields: object) =>
  service.read('module' in fields ? fields : { command: 'true', ...fields })
const withState = { module: 'a.mjs', storage: 10, state_replicas: 1 }

test('a backup that could not be saved or restored is refused', () => {
  const refused = {
    'has none': { backup: 'storage' },
    'no state_replicas': { storage: 10, backup: 'state' },
    'needs two commands': { backup: { dump: 'true' } },
    'has stop': { backup: { dump: 'true', restore: 'true', stop: true } },
    'one by one': { ...withState, backup: 'storage' },
  }
  for (const [problem, fields] of Object.entries(refused))
    assert.match(JSON.stringify(parsed(fields)), problem)
})

test('each service that writes to its host is named, until its document decides', () => {
  const volumes = ['/srv/wiki:wiki']
  const all = { db: { storage: 10 }, wiki: { volumes }, cache: { volumes, backup: 'none' } }
  const documents = Object.entries(all).map(([name, fields]) => {
    const document = parsed(fields)
    assert.ok(document.ok)
    return [name, document.value] as const
  })
  assert.equal(uncoveredIn(new Map(documents)), [
    { service: 'wiki', data: '/srv/wiki on its host' },
  ])
})

test('an unfinished restore outlasts an update, and ends for one instance or for all', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const client = { subjects: {}, scheduler: { send: (call: never) => w.call(call) } } as never
  const data = (index?: number) => ({ client, service: 'db', index })
  await w.apply({ service: { db: { command: 'first', count: 0 } } })
  await markRestore(data(0), 'lost')
  await markRestore(data(1), 'replacing')
  await w.apply({ service: { db: { command: 'second', count: 0 } } })
  assert.ok((await unfinishedRestore(data(0)))?.lost)
  await markRestore(data(0), 'done')
  assert.is(await unfinishedRestore(data(0)), undefined)
  assert.equal(await unfinishedRestore(data()), { index: 1 })
  await markRestore(data(), 'done')
  assert.is(await unfinishedRestore(data(1)), undefined)
  await w.stop()
})

test('the dump command of a new version never runs in an instance of the old one', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const client = { subjects: {}, scheduler: { send: (call: never) => w.call(call) } } as never
  const apply = (dump: string, more = {}) => {
    const backup = { dump: [dump], restore: 'true' }
    return w.apply({ service: { db: { command: 'sleep infinity', backup, ...more } } })
  }
  const found = () => findCommand({ client, service: 'db', index: undefined }, 'dump')
  await apply('first')
  await w.reaches('db', 'running')
  const { taskId } = await found()
  await apply('second')
  await w.world.advance(5000)
  assert.equal(await found(), { taskId, argv: ['second'] })
  // This version fits nowhere, so the old instance stays.
  await apply('third', { user: 'nobody', cpus: 1000 })
  assert.equal(await found(), { taskId, argv: ['second'] })
  await w.stop()
})

test('a lost host loses its logins, and a new host with its name keeps its own', () => {
  const login = (role: 'agent' | 'proxy', host: string, year: number) => ({
    role,
    name: `${role}-${host}`,
    key: `${role} ${year}`,
    issued: `${year}-01-01T00:00:00Z`,
  })
  const old = [login('agent', 'a', 2030), login('proxy', 'a', 2030)]
  const known: Known = {
    connected: ['a', 'b'].map((hostname) => ({ id: hostname, hostname })),
    absent: [{ id: 'old', hostname: 'a.example' }],
    issued: [...old, login('agent', 'a', 2032), login('agent', 'b', 2030)],
    servers: [],
    removed: [],
    restoredMs: Date.UTC(2031, 0),
  }
  assert.equal(remainsOf('a', known), { agents: known.absent, logins: old })
  assert.throws(() => remainsOf('b', known), /is not lost/)
  assert.throws(() => remainsOf('c', known), /knows no host c/)
})

test('a connected host is not lost, also if it has joined under another name', () => {
  const known: Known = {
    connected: [{ id: 'S1', hostname: 'ip-10-0-0-5', node: 'agent-web' }],
    absent: [],
    issued: [{ role: 'agent', name: 'agent-web', key: 'key', issued: '2030-01-01T00:00:00Z' }],
    servers: [],
    removed: [],
    restoredMs: 0,
  }
  assert.throws(() => remainsOf('web', known), /is not lost/)
})

test.run()
