/** The scheduler keeps the files of a service as long as one of its versions has them. */
import { createHash } from 'node:crypto'
import { packEntries } from '../../protocol/work/task-files.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('files of services')

test('a revert finds its files after any time and a new leader, and they go with the service', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const call = (type: string, fields: object) =>
    w.request('meseta.work.call', { type, [type.toLowerCase()]: fields })
  const send = async (text: string) => {
    const data = packEntries([{ path: '', data: Buffer.from(text) }])
    const sha256 = createHash('sha256').update(data).digest('hex')
    await call('SEND_FILE', { name: 'web', sha256, size: data.length, offset: 0, data })
    return `meseta:${sha256}/files`
  }
  const apply = (source: string) => {
    const web = { command: 'sleep infinity', files: { conf: source }, update: { healthy_after: 1 } }
    return call('APPLY_WORK', { work: { service: { web } } })
  }
  const { disk, processes } = w.world.ports('a1')
  const content = async () => {
    await w.reaches('web', 'running')
    const [{ options }] = processes.running()
    return Buffer.from(await w.world.run(disk.readFile(`${options.cwd}/conf`))).toString()
  }

  assert.match((await apply('./conf')).error.message, 'the scheduler cannot read')
  const first = await send('first')
  await apply(first)
  assert.is(await content(), 'first')
  await apply(await send('second'))
  assert.is(await content(), 'second')

  await w.crash('s1')
  await w.boot('s1')
  await w.world.advance(150_000)
  await call('REVERT_SERVICE', { name: 'web' })
  assert.is(await content(), 'first')

  await call('REMOVE_SERVICE', { name: 'web' })
  await w.world.advance(150_000)
  assert.match((await apply(first)).error.message, 'does not have in its role')
  await w.stop()
})

test('a plan refuses a file that the scheduler lacks, unless it will be sent', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const sha256 = 'a'.repeat(64)
  const web = { command: 'true', files: { conf: `meseta:${sha256}/files` } }
  for (const work of [{ service: { web } }, { job: { web } }]) {
    const problem = async (more: object) => {
      const call = { type: 'APPLY_WORK', apply_work: { work, plan: true, ...more } }
      return (await w.request('meseta.work.call', call)).error?.message ?? ''
    }
    assert.match(await problem({ unsent: [] }), 'does not have in its role')
    assert.match(await problem({ unsent: [sha256], plan: false }), 'does not have in its role')
    assert.equal([await problem({ unsent: [sha256] }), await problem({})], ['', ''])
  }
  await w.stop()
})

test.run()
