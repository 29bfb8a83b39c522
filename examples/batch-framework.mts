/**
 * Runs a list of commands to completion with TaskRun, which never runs one twice. It exits with 1
 * unless all have succeeded. Run it beside `meseta up`:
 *
 *     npx tsx examples/batch-framework.mts
 */
import { connectScheduler, TaskRun } from 'meseta'

const days = ['monday', 'tuesday', 'wednesday']

const run = new TaskRun({
  tasks: days.map((name) => ({ name, cpus: 0.1, mem: 32, command: `echo report for ${name}` })),
  onDone(all, driver) {
    for (const { spec, state } of all) console.log(`${spec.name} ${state}`)
    process.exitCode = all.every(({ state }) => state === 'TASK_FINISHED') ? 0 : 1
    driver.teardown()
  },
})
const { callbacks, needs } = run
const { ended } = await connectScheduler({ framework: { name: 'batch' }, callbacks, needs })
await ended
