/** A restore never starts a service on storage that it left after the backup. */
import { start } from '../support/restore-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('storage that changed after the backup')
const slow = { timeoutMs: 240_000 }

const named = (name: string) => ({ data: { name, size: 10 } })
const db = (storage: object | undefined, host?: string) => ({
  service: {
    db: {
      command: 'sleep infinity',
      cpus: 0.1,
      storage,
      update: { surge: 0, min_available: 0, deadline: 30 },
      ...(host && { place: { on: { host } } }),
    },
  },
})

interface Change {
  readonly before?: object
  readonly after?: object
  /** The host at the time of the backup. Afterwards it is a2. */
  readonly from: string
  /** The call that gives up the volume of the backup. */
  readonly forget?: string
}

const changes = {
  'another name': { before: named('sa'), after: named('sb'), from: 'a1' },
  'another directory': { before: { data: 10 }, after: { more: 10 }, from: 'a2' },
  'a first volume': { after: { data: 10 }, from: 'a2' },
  'an added volume': { before: { data: 10 }, after: { data: 10, more: 10 }, from: 'a2' },
  'a removed volume': { before: { data: 10, more: 10 }, after: { data: 10 }, from: 'a2' },
  'own to named': { before: { data: 10 }, after: named('sb'), from: 'a2' },
  'named to own': { before: named('sa'), after: { data: 10 }, from: 'a1' },
  moved: { before: { data: 10 }, after: { data: 10 }, from: 'a1', forget: 'forget_storage' },
} satisfies Record<string, Change>

async function startChanged({ before, after, from, forget }: Change, others?: object) {
  const cluster = await start()
  const { w, tasks, save } = cluster
  const run = async (work: object) => {
    await w.apply(work, { leave_storage: true })
    await w.reaches('db', 'running')
  }
  const inUse = async () =>
    (await tasks())
      .flatMap(({ resources }) => resources.flatMap(({ disk }) => disk?.persistence?.id ?? []))
      .sort()
  await run(db(before, from))
  await run(db(before))
  if (others !== undefined) await w.apply(others)
  const saved = await save()
  const stale = await inUse()
  if (forget !== undefined) {
    await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
    await w.world.advance(10_000)
    await w.call({ type: forget.toUpperCase(), [forget]: { name: 'db' } })
  }
  await run(db(after, 'a2'))
  assert.not.equal(await inUse(), stale)
  return {
    ...cluster,
    saved,
    stale,
    inUse,
    current: await inUse(),
    reason: async () => (await w.service('db')).reason ?? '',
    async reboot() {
      await w.crash('a2')
      w.world.ports('a2').crashHost()
      await w.boot('a2')
    },
  }
}

for (const [what, change] of Object.entries<Change>(changes))
  for (const fate of ['running', 'rebooted', 'late'])
    test(`${what}, host ${fate}: the service goes on with its current data`, slow, async () => {
      const { w, saved, current, restore, reboot, ids, inUse, reason, report } =
        await startChanged(change)
      const running = fate === 'rebooted' ? [] : await ids()
      if (fate === 'late') await w.crash('a2')
      await restore(saved, fate === 'rebooted' ? reboot : undefined)
      if (fate === 'late') {
        await w.world.advance(10_000)
        assert.equal(await inUse(), [])
        await w.boot('a2')
      }
      await w.world.advance(30_000)
      // Nothing is left to show this change, and the volume that remains is the current one.
      const isTraceless = what === 'a removed volume' && fate === 'rebooted'
      if (!isTraceless) assert.equal(await ids(), running)
      if (!isTraceless && what !== 'moved') {
        assert.match(await reason(), 'until you apply its current document')
        assert.equal((await report()).doubts, [await reason()])
      }

      await w.apply(db(change.after))
      // Longer than the deadline of the update, which must not fall back.
      await w.world.advance(40_000)
      if (fate !== 'rebooted') assert.equal(await ids(), running)
      else if ((await reason()).includes(`--volume ${current[0]}`)) {
        assert.equal(await inUse(), [])
        const named_storage = current[0].startsWith('sb.')
        const holder = { name: named_storage ? 'sb' : 'db', index: 0, named_storage }
        const start_transfer = { ...holder, kind: 'adopt', volume: current[0] }
        await w.call({ type: 'START_TRANSFER', start_transfer })
        await w.until(async () => (await ids()).length > 0)
      }
      assert.equal([await inUse(), (await report()).doubts ?? []], [current, []])
      await w.stop()
    })

for (const fate of ['rebooted', 'absent'])
  test(`newer host ${fate}: storage is saved or moved only after the choice`, slow, async () => {
    const { w, saved, stale, restore, reboot } = await startChanged(changes.moved)
    const refusalOf = async (kind: string, more = {}) => {
      const start_transfer = { name: 'db', index: 0, kind, ...more }
      return (await w.call({ type: 'START_TRANSFER', start_transfer })).error
    }
    if (fate === 'absent') await w.crash('a2')
    await restore(saved, fate === 'rebooted' ? reboot : undefined)
    await w.world.advance(10_000)
    for (const kind of ['save', 'move'])
      assert.match((await refusalOf(kind))?.message, 'keep the recorded data on a1')
    assert.is(await refusalOf('adopt', { volume: stale[0] }), undefined)
    await w.world.advance(10_000)
    assert.is(await refusalOf('save'), undefined)
    await w.stop()
  })

test('nor is it saved before the agents have been surveyed', slow, async () => {
  const { w, saved, bootScheduler, restoreMaster, prepare } = await startChanged(changes.moved)
  for (const name of ['a2', 's1']) await w.crash(name)
  await bootScheduler()
  await restoreMaster(saved.registry)
  const steps = await prepare(saved)
  await w.world.run(steps.begin())
  await w.world.run(steps.write())
  await w.world.advance(20_000)
  const start_transfer = { name: 'db', index: 0, kind: 'save' }
  const { error } = await w.call({ type: 'START_TRANSFER', start_transfer })
  assert.match(error?.message, 'still looking for newer data')
  await w.stop()
})

test(
  "the backup's document counts as a choice only when the newer task has ended",
  slow,
  async () => {
    const change = changes['another name']
    const { w, saved, stale, current, restore, reboot, bootScheduler, inUse } =
      await startChanged(change)
    await restore(saved)
    await w.apply(db(change.before))
    await w.world.advance(20_000)
    assert.equal(await inUse(), current)
    await reboot()
    await w.crash('s2')
    await bootScheduler()
    await w.world.advance(40_000)
    assert.equal(await inUse(), [], 'the doubt outlasts the task and the scheduler')
    await w.apply(db(change.before))
    await w.world.advance(20_000)
    assert.equal(await inUse(), stale)
    await w.stop()
  },
)

for (const what of ['another name', 'named to own'] as const)
  test(`${what}: a job on the backup's storage waits too, and others run`, slow, async () => {
    const plain = { command: 'sleep 1', cpus: 0.1 }
    const jobs = { job: { plain, dump: { ...plain, storage: named('sa') } } }
    const { w, saved, restore, startJob, runs } = await startChanged(changes[what], jobs)
    const hasRun = async (name: string) => (await runs(name))[0].state === 'finished'
    await restore(saved)
    for (const name of ['plain', 'dump']) await startJob(name)
    await w.world.advance(20_000)
    assert.equal([await hasRun('plain'), await hasRun('dump')], [true, false])
    await w.apply(jobs)
    await w.until(() => hasRun('dump'))
    await w.stop()
  })

for (const way of ['its document is applied', 'it has ended'])
  test(`another service gets the storage of a newer task only when ${way}`, slow, async () => {
    const change = changes['another name']
    const { w, saved, restore, reboot, ids } = await startChanged(change)
    const running = await ids()
    await restore(saved)
    const other = { command: 'sleep infinity', cpus: 0.1, storage: change.after }
    await w.apply({ service: { other } })
    await w.world.advance(30_000)
    assert.equal(await ids(), running)
    assert.match((await w.service('other')).reason, `meseta task kill ${running[0]}`)

    if (way === 'it has ended') await reboot()
    else await w.apply(db(change.after), { leave_storage: true, share_data: true })
    await w.reaches('other', 'running')
    await w.stop()
  })

test.run()
