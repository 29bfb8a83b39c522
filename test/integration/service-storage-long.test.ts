/** The data of a service, while its agent leaves and returns under new ids. */
import { execFileSync } from 'node:child_process'
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { GetAgents, GetHealth } from '../../protocol/operator/index.ts'
import { clusterFor } from '../support/cluster.ts'
import { meseta, Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('storage and new agent ids')
const directory = temporaryDirectory('storage')
const cluster = clusterFor(test)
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

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, { MESETA_NATS_URL: cluster().natsUrl })
  assert.is(code, 0, stderr)
  return stdout
}

async function maintain(): Promise<void> {
  await run('maintenance', 'schedule', 'agent-1', '--in', '2h', '--for', '30m')
  await run('maintenance', 'start', 'agent-1', '--yes')
  await cluster().ended('agent-1')
  await run('maintenance', 'stop', 'agent-1')
  await cluster().start('agent-1')
  const { client } = cluster()
  const answers = async () => {
    const [agent] = (await client.master(GetAgents)).get_agents.agents
    return client.agent(agent?.agent_info.id?.value ?? '', GetHealth)
  }
  await until(answers, { what: 'the agent to answer under its new id' })
}

test('an instance finds its data after maintenance, and so does wipe', async () => {
  const file = join(directory, 'db.toml')
  const seen = join(directory, 'seen')
  chmodSync(directory, 0o777)
  const command = `echo start >>data/starts; cp data/starts ${seen}; exec sleep 300`
  const hasSeen = (text: string) =>
    until(() => readFileSync(seen, 'utf8') === text, { what: text, timeoutMs: 60_000 })
  writeFileSync(file, `[service.db]\nstorage = "10MB"\ncommand = "${command}"\n`)
  await run('apply', '-f', file)
  await hasSeen('start\n')
  await maintain()
  await hasSeen('start\nstart\n')

  await run('service', 'rm', 'db')
  await maintain()
  const volume = (await run('volume', 'ls', '-o', 'name')).trim()
  assert.match(
    await run('volume', 'rm', volume).catch(String),
    `--yes: is required, because ${volume} holds the data of instance 0 of db`,
  )
  assert.match(await run('service', 'wipe', 'db', '--yes'), 'deleted the data of instance 0')
  const volumes = join(cluster().directory, 'agent-1/volumes/roles/services')
  await until(() => readdirSync(volumes).length === 0, { what: 'the volume to be deleted' })
})

test('a saved file restores the data, and a damaged one changes nothing', async () => {
  const file = join(directory, 'kept.toml')
  const saved = join(directory, 'kept.tar')
  const command = 'echo start >>data/starts; exec sleep 300'
  writeFileSync(file, `[service.kept]\nstorage = "10MB"\ncommand = "${command}"\n`)
  await run('apply', '-f', file)
  const volumes = join(cluster().directory, 'agent-1/volumes/roles/services')
  const inVolume = (name: string) => join(volumes, readdirSync(volumes)[0] ?? '', name)
  const hasStarted = (times: number) =>
    until(() => readFileSync(inVolume('starts'), 'utf8') === 'start\n'.repeat(times), {
      what: `${times} starts`,
      timeoutMs: 60_000,
    })
  await hasStarted(1)
  await until(async () => /"running": 1/.test(await run('service', 'info', 'kept', '-o', 'json')), {
    what: 'the scheduler to know that it runs',
    timeoutMs: 60_000,
  })
  writeFileSync(inVolume('rows'), 'saved', { mode: 0o600 })
  const refusal = async (...args: string[]) =>
    (await meseta(args, { MESETA_NATS_URL: cluster().natsUrl })).stderr
  assert.match(
    await refusal('service', 'save', 'kept', '--file', file),
    /not an earlier save.*--force/s,
  )
  assert.match(readFileSync(file, 'utf8'), '[service.kept]')
  await run('service', 'save', 'kept', '--file', saved)
  await hasStarted(2)
  writeFileSync(inVolume('rows'), 'later')

  const whole = readFileSync(saved)
  writeFileSync(saved, whole.toString('latin1').replace('saved\0', 'Saved\0'), 'latin1')
  const restore = ['service', 'restore', 'kept', '--file', saved, '--yes']
  assert.match(await refusal(...restore), 'is damaged')
  assert.is(readFileSync(inVolume('rows'), 'utf8'), 'later')

  writeFileSync(saved, whole)
  await run(...restore)
  assert.is(readFileSync(inVolume('rows'), 'utf8'), 'saved')
  assert.is(statSync(inVolume('rows')).mode & 0o777, 0o600)
  for (const rows of ['later', 'saved']) {
    await run('backup', 'undo', 'kept')
    assert.is(readFileSync(inVolume('rows'), 'utf8'), rows)
  }

  writeFileSync(file, '[service.other]\nstorage = "10MB"\ncount = 0\ncommand = "true"\n')
  await run('apply', '-f', file)
  const copy = ['service', 'restore', 'other', '--file', saved, '--yes']
  assert.match(await refusal(...copy), /saved from instance 0 of kept on 2.*--other-source/s)
  assert.match(await run(...copy, '--other-source'), 'restored instance 0 of other')
  assert.match(await refusal('service', 'save', 'other', '--file', saved), 'not an earlier save')
})

test('the data of a removed service is saved, backed up and restored', {
  timeoutMs: 180_000,
}, async () => {
  const backup = join(directory, 'backup')
  const archive = join(directory, 'removed.tar')
  const rowsIn = () => String(execFileSync('tar', ['-xOf', archive, 'volumes/data/rows']))
  await run('service', 'rm', 'kept')
  await run('service', 'save', 'kept', '--file', archive)
  assert.is(rowsIn(), 'saved')
  const parts = await run('backup', 'save', backup, '--unencrypted')
  assert.match(parts, /data:kept:0 +the files of a removed service/)
  await run('service', 'wipe', 'kept', '--yes')
  await run('backup', 'extract', backup, 'kept', '--file', archive)
  assert.is(rowsIn(), 'saved')

  const file = join(directory, 'kept.toml')
  writeFileSync(file, '[service.kept]\nstorage = "10MB"\ncount = 0\ncommand = "true"\n')
  await run('apply', '-f', file)
  const save = ['service', 'save', 'kept', '--file', archive]
  const { stderr } = await meseta(save, { MESETA_NATS_URL: cluster().natsUrl })
  assert.match(stderr, /no longer has that data.*--force/s)
  assert.match(await run('backup', 'restore-data', backup, 'kept'), 'restored data:kept:0')
  await run(...save)
  assert.is(rowsIn(), 'saved')
})

test('a backup has an instance that was scaled away, and a dropped volume', {
  timeoutMs: 180_000,
}, async () => {
  const backup = join(directory, 'idle.backup')
  const archive = join(directory, 'idle.tar')
  const file = join(directory, 'idle.json')
  const apply = (fields: object, ...flags: string[]) => {
    const idle = { command: 'sleep 600', cpus: 0.1, ...fields }
    writeFileSync(file, JSON.stringify({ service: { idle } }))
    return run('apply', '-f', file, ...flags)
  }
  const rows = async (): Promise<string[]> =>
    JSON.parse(await run('service', 'storage', 'idle', '-o', 'json')).map(({ paths }) =>
      join(Object.values<string>(paths)[0]!, 'rows'),
    )
  await apply({ storage: { old: 10 }, count: 2 })
  await until(async () => /"running": 2/.test(await run('service', 'info', 'idle', '-o', 'json')), {
    what: 'both instances to run',
    timeoutMs: 60_000,
  })
  const paths = await rows()
  for (const [index, path] of paths.entries()) writeFileSync(path, `of ${index}`)
  await apply({ count: 1 }, '--leave-storage')
  await run('backup', 'save', backup, '--unencrypted')
  await run('backup', 'extract', backup, 'idle', '0', '--file', archive)
  assert.is(String(execFileSync('tar', ['-xOf', archive, 'volumes/old/rows'])), 'of 0')

  await apply({ storage: { old: 10 }, count: 1 })
  for (const path of paths) writeFileSync(path, 'later')
  await run('backup', 'restore-data', backup, 'idle', '--force')
  assert.equal(
    paths.map((path) => readFileSync(path, 'utf8')),
    ['of 0', 'of 1'],
  )
})

test.run()
