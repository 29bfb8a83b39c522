/** Backups of services and jobs without the field `backup`, with real processes. */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('live copies in backups')
const slow = { timeoutMs: 300_000 }
const directory = temporaryDirectory('backup-live')
const file = join(directory, 'backup')
const cluster = clusterFor(test)
const common = { cpus: 0.1, update: { healthy_after: 0 } }
const idle = { ...common, command: 'exec sleep 900' }
const named = (name: string, read_only = false) => ({ name, size: '10MB', read_only })
const work = {
  service: {
    redis: { ...idle, storage: { data: named('cache') } },
    web: { ...idle, storage: { data: '10MB', results: named('results', true) } },
    worker: { ...idle, storage: { data: named('cache') } },
    shop: {
      ...common,
      module: './shop.mjs',
      state_replicas: 1,
      storage: { data: '20MB', files: '10MB' },
    },
  },
  job: { nightly: { command: 'true', cpus: 0.1, storage: { data: named('results') } } },
}
const saved = ['saved 0', 'saved 1', 'saved 2', 'saved 3']
const module = `
import { nodeModule, Type } from 'meseta/runtime'
import { replicatedState } from 'meseta/state'
export default nodeModule({ name: 'shop', summary: 'Keeps a state.', options: Type.Object({}), children: () => [replicatedState()] })`
let scheduler: Running | undefined

test.before(async () => {
  const args = ['start', 'scheduler', '--work-dir', join(directory, 'scheduler')]
  scheduler = new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
  await scheduler.says(/became the leading scheduler/)
})
test.after(async () => {
  scheduler?.child.kill('SIGTERM')
  await scheduler?.ended
})

const attempt = (line: string) => meseta(line.split(' '), { MESETA_NATS_URL: cluster().natsUrl })

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  assert.is(code, 0, stdout + stderr)
  return stdout + stderr
}

const json = async (line: string) => JSON.parse((await attempt(`${line} -o json`)).stdout)
const soon = (what: string, look: () => Promise<unknown>) =>
  until(look, { what, timeoutMs: 120_000, intervalMs: 500 })
const allRun = () =>
  soon('all to run', async () =>
    (await json('service ls')).every(({ state }) => state === 'running'),
  )

/** A file in each volume that has no state. */
async function files(): Promise<string[]> {
  const directories: string[] = (await json('storage ls')).map(({ path }) => path)
  for (const [service, volume] of [
    ['web', /-data$/],
    ['shop', /-files$/],
  ] as const) {
    const [{ paths }] = await json(`service storage ${service}`)
    directories.push(Object.values<string>(paths).find((path) => volume.test(path))!)
  }
  return directories.map((each) => join(each, 'rows'))
}

const contents = async () => (await files()).map((path) => readFileSync(path, 'utf8'))

test('a backup has the state and all storage', slow, async () => {
  writeFileSync(join(directory, 'shop.mjs'), module)
  writeFileSync(join(directory, 'work.json'), JSON.stringify(work))
  await run(`apply -f ${directory}/work.json`)
  await allRun()
  for (const [at, path] of (await files()).entries()) writeFileSync(path, `saved ${at}`)
  await run('store set greeting saved --service shop')
  assert.equal(
    (await run(`backup save ${file} --unencrypted`))
      .match(/^data:\S+ +[^,]+/gm)
      ?.map((line) => line.replace(/ +/, ' ')),
    [
      'data:redis a copy of live files',
      'data:shop its state',
      'data:shop:0 a copy of live files',
      'data:web:0 a copy of live files',
      'data:worker a copy of live files',
      'data:@results a copy of live files',
    ],
  )
  const extracted = async (name: string) => {
    await run(`backup extract ${file} ${name} --file ${file}.${name}.tar`)
    return readFileSync(`${file}.${name}.tar`, 'latin1').match(/saved \d/g)
  }
  assert.equal([await extracted('nightly'), await extracted('web')], [['saved 1'], ['saved 2']])
  assert.equal(await extracted('web'), ['saved 2'])
  for (const what of ['nightly', 'shop', 'web --document']) {
    const { stderr } = await attempt(`backup extract ${file} ${what} --file ${file}.web.tar`)
    assert.match(stderr, /web.tar exists.*--force/s)
  }
  const { stderr } = await attempt(`service restore redis --file ${file}.web.tar --yes`)
  assert.match(stderr, /saved from instance 0 of web on 2.*not from the storage cache/)
})

test('lost data comes back from a live copy only by its name', slow, async () => {
  const services = ['redis', 'web', 'worker']
  for (const name of services) await run(`service scale ${name} 0`)
  for (const line of ['storage wipe cache', 'service wipe web', 'storage wipe results'])
    await soon(line, () => run(`${line} --yes`))
  const said = await run(`backup restore-data ${file}`)
  assert.not.match(said, /^restored/m)
  const [, names] = /repeat the command with: (.*)/.exec(said) ?? []
  assert.is(names, '@results redis web worker')
  assert.match(await run(`backup restore-data ${file} ${names}`), 'same storage as data:redis')
  for (const name of services) await run(`service scale ${name} 1`)
  await allRun()
  assert.equal(await contents(), saved)
})

test(
  'data that exists is replaced only by force, and named storage has an undo too',
  slow,
  async () => {
    for (const path of await files()) writeFileSync(path, 'later')
    await run('store set greeting later --service shop')
    const restore = `backup restore-data ${file} redis web shop nightly`
    await run(restore)
    assert.match(
      (await attempt(`${restore} --force`)).stderr,
      /--yes.*replaces the data of the storage results/,
    )
    assert.equal(await contents(), ['later', 'later', 'later', 'later'])
    await run(`${restore} --force --yes`)
    assert.equal(await contents(), saved)
    assert.is(await run('store get greeting --service shop'), 'saved')
    assert.match(await run('storage ls'), '"meseta backup undo @results" brings it back')
    await run('backup undo @results')
    assert.equal(await contents(), saved.with(1, 'later'))
    assert.match(await run('backup discard @results'), 'deleting the replaced data 2 of @results')
  },
)

test('--stale saves the last replica of a state', slow, async () => {
  const trio = { ...work.service.shop, storage: '20MB', count: 3, state_replicas: 3 }
  writeFileSync(join(directory, 'trio.json'), JSON.stringify({ service: { trio } }))
  await run(`apply -f ${directory}/trio.json`)
  await allRun()
  await run('store set greeting last --service trio')
  // A write is confirmed by any two replicas, and the one that will be left may learn it later.
  await soon('trio-0 to learn the write', async () => {
    const all = await json('log status --log state-log')
    const [left, ...others] = [0, 1, 2].map((at) => all.find(({ node }) => node === `trio-${at}`))
    return others.every(({ end }) => end <= left.learned)
  })
  await run('service scale trio 0')
  for (const index of [1, 2]) await soon('a loss', () => run(`service wipe trio ${index} --yes`))
  await run('service scale trio 3')
  const save = `backup save ${file}.last --only data:trio`
  await soon('the refusal', async () =>
    /add --stale.*no quorum/s.test((await attempt(save)).stderr),
  )
  const copies = [`${save} --stale`, `store save ${file}.state --service trio --stale`]
  const [said, saidOfFile] = await Promise.all(copies.map(run))
  assert.match(said, /from trio-0 alone. That copy may lack the last changes/)
  assert.is(/^saved \d+ \w+/.exec(saidOfFile)?.[0], 'saved 1 variable')
  const mistaken = await attempt(`store restore ${file}.state --service shop --force`)
  assert.match(mistaken.stderr, /saved from trio on 2.*not from shop.*--other-source/s)
  for (const line of [`store save ${file}.state --service shop`, `registry save ${file}.state`])
    assert.match((await attempt(line)).stderr, /not an earlier save.*--force/s)
  await run(`backup restore-data ${file}.last trio --force`)
  assert.is(await run('store get greeting --service trio'), 'last')
})

test.run()
