/**
 * `npm run record-release`: adds this version's stores to `test/data/`, where all later versions open them. The list
 * of what it offers replaces that of the previous release.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { levelStorage } from '../../src/adapters/storage/level-store.ts'
import { entityWorld } from '../support/entity-world.ts'
import type { World } from '../support/nodes.ts'
import { offered } from '../support/offered.ts'
import { WorkWorld } from '../support/work-world.ts'
import { Pay, Place, STATE_PATH, types, work } from './recorded-cluster.ts'

const root = resolve(import.meta.dirname, '..', '..')
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const stores = join(root, 'test', 'data', `release-${version}`)

if (existsSync(stores)) {
  process.stderr.write(
    `${version} has a record already. Set the new version in package.json first.\n`,
  )
  process.exit(1)
}
await recordCluster()
await recordEntities()
await recordOffered()
process.stdout.write(`Recorded ${version} in test/. Commit it.\n`)

async function recordOffered(): Promise<void> {
  writeFileSync(join(root, 'test', 'data', 'released.txt'), `${(await offered()).join('\n')}\n`)
}

async function recordCluster(): Promise<void> {
  const w = await WorkWorld.start({ agents: 1 })
  const operate = async (type: string, fields: object) => {
    const { error } = await w.request('meseta.master.call', { type, [type.toLowerCase()]: fields })
    if (error !== undefined) throw new Error(error.message)
  }
  await operate('ADD_TEAM', { name: 'lab', settings: {} })
  await operate('UPDATE_WEIGHTS', { weight_infos: [{ role: 'lab', weight: 2 }] })
  const { processes } = w.world.ports('a1')
  processes.script(
    ({ env }) => env?.MESETA_JOB === 'report',
    () => ({ runMs: 1 }),
  )
  await w.apply(work)
  await w.reaches('db', 'running')
  await w.call({ type: 'START_JOB', start_job: { name: 'report' } })
  await w.world.advance(10_000)
  for (const node of ['s1', 'm']) await w.crash(node)
  await save(w.world, 'm', '/m/log', 'registry')
  await save(w.world, 's1', '/s/log', 'scheduler')
  await save(w.world, 's1', '/s/election', 'election')
  await w.stop()
}

async function recordEntities(): Promise<void> {
  const { w, nodes, ask } = await entityWorld(types, { path: STATE_PATH })
  await ask('paid', Place, { cents: 700 }, { key: 'placed' })
  await ask('paid', Pay)
  await ask('unpaid', Place, { cents: 50 })
  await w.advance(5_000)
  await w.crash(nodes.get('a'))
  await save(w, 'a', STATE_PATH, 'entities')
  await w.stop()
}

/** Copies a store of a host in memory into a directory of LevelDB. */
async function save(w: World, host: string, path: string, name: string): Promise<void> {
  const source = await w.run(w.ports(host).storage.open(path))
  const values = await w.run(source.range('', '\u{10ffff}~'))
  await w.run(source.close())
  const target = await levelStorage.open(join(stores, name))
  await target.commit(values.map(([key, value]) => ({ type: 'put', key, value })))
  await target.close()
  for (const file of ['LOCK', 'LOG']) rmSync(join(stores, name, file))
}
