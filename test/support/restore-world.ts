/** A whole cluster in memory that loses its servers. */
import Value from 'typebox/value'
import schedulerModule from '../../actors/scheduler/index.ts'
import { unpack } from '../../protocol/encoding/codec.ts'
import { RestoreRegistry } from '../../protocol/master/registrar.ts'
import { FetchVariable } from '../../protocol/state/index.ts'
import { scheduler } from '../../src/backup/scheduler.ts'
import { connectAsker } from '../../src/framework/asking.ts'
import { readRegistry } from '../../src/registry/backup.ts'
import { pid } from '../../src/runtime/index.ts'
import { WorkWorld } from './work-world.ts'

/** The cluster, and an operator who saves and restores it. */
export async function start({ ioMs = 0 } = {}) {
  const w = await WorkWorld.start({ ioMs })
  const { world } = w
  // A new node each time, like the command: the servers restart in between.
  const ask = async (...request) => {
    const asker = await connectAsker(world.ports('admin'), 'meseta')
    return asker.ask(...request).finally(asker.close)
  }
  const access = async (node: string) => {
    const nodes = [await w.request(`meseta.node.${node}.actors`, {})]
    return { ask, nodes, terminal: {} }
  }
  const tasks = async () =>
    (await w.request('meseta.master.call', { type: 'GET_TASKS' })).get_tasks.tasks ?? []
  const report = async () => {
    const state = pid('scheduler-state', 's2')
    return unpack((await world.run(ask(state, FetchVariable, { name: 'restore' }))).value)
  }

  async function save() {
    const saved = new Date(world.clock.now())
    const options = { stale: false, wants: () => true }
    const [part] = await world.run(scheduler.save(await access('s1'), options))
    const source = { cluster: 'meseta', node: 'm', alone: false }
    const { registry } = await world.run(readRegistry(ask, source, saved))
    return { part, registry, backup: { saved: saved.toISOString(), checksum: 'a' } }
  }

  async function bootScheduler() {
    const options = Value.Default(schedulerModule.options, { work_dir: '/s' })
    const context = { ports: world.ports('s2'), cluster: 'meseta', node: 's2' }
    const children = await world.run(schedulerModule.children(options, context))
    w.nodes.set('s2', await world.start('s2', { children }))
  }

  async function restoreMaster(registry) {
    await w.crash('m')
    await w.boot('m2')
    await world.advance(10_000)
    await world.run(ask(pid('registrar', 'm2'), RestoreRegistry, { registry }))
  }

  async function prepare({ part, backup }) {
    return world.run(scheduler.prepare(await access('s2'), part, { backup, force: false }))
  }

  /** Loses both servers, and restores the backup into new ones. */
  async function restore(saved, meanwhile?: () => Promise<void>) {
    await w.crash('s1')
    await meanwhile?.()
    await bootScheduler()
    await restoreMaster(saved.registry)
    const step = await prepare(saved)
    await world.run(step.begin())
    await world.run(step.write())
    await w.until(async () => (await report()).phase === 'done')
  }

  return {
    w,
    save,
    restore,
    restoreMaster,
    prepare,
    bootScheduler,
    report,
    tasks,
    ids: async () => (await tasks()).map(({ task_id }) => task_id.value).sort(),
    runs: async (name) => (await w.call({ type: 'GET_JOB', get_job: { name } })).get_job.runs,
    startJob: (name) => w.call({ type: 'START_JOB', start_job: { name } }),
    async restart(name) {
      await w.call({ type: 'RESTART_SERVICE', restart_service: { name } })
      await w.reaches(name, 'running')
    },
  }
}
