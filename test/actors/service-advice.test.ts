/** What commands say about a service that will not change by itself, on a whole cluster in memory. */
import { CommandError } from '../../src/base/command-error.ts'
import { follow } from '../../src/cli/commands/service/updates.ts'
import { applyWork, planWork } from '../../src/submit/applying.ts'
import { work } from '../../src/workloads/spec.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('advice about services')

function clientOf(w: WorkWorld) {
  const send = async (to: string, call: object) => {
    const answer = await w.request(`meseta.${to}.call`, call)
    if (answer.error) throw new CommandError(answer.error.code, answer.error.message)
    return answer
  }
  return {
    subjects: {},
    master: ({ name }) => send('master', { type: name }),
    agent: (id, { name }, fields) => send(`agent.${id}`, { type: name, ...fields }),
    scheduler: { send: (call) => send('work', call) },
  }
}

const web = (more: object) => ({ service: { web: { command: 'sleep infinity', ...more } } })
const restart = { type: 'RESTART_SERVICE', restart_service: { name: 'web', images: {} } }

test('a new place that an instance breaks gets a warning, whose command moves it', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply(web({}))
  await w.reaches('web', 'running')
  const [{ hostname: host }] = await w.instances('web')
  const warningsOf = async (command, place: object) =>
    (await command(clientOf(w), work.read(web({ place })).value))[0].warnings ?? []
  assert.equal(await warningsOf(planWork, { on: { host } }), [])
  for (const command of [planWork, applyWork])
    assert.match(
      (await warningsOf(command, { not_on: { host } })).join(),
      `instance 0 on ${host}. To move it: meseta service restart web`,
    )
  await w.call(restart)
  await w.until(async () => (await w.instances('web')).every((each) => each.hostname !== host))
  await w.stop()
})

test('a pull ends with the reason if the service has never worked', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply(web({ command: 'exit 3' }))
  await w.call(restart)
  await w.until(async () => /failed 3 times/.test((await w.service('web')).reason))
  const notes: string[] = []
  const terminal = { out() {}, note: (line: string) => void notes.push(line) }
  assert.is(
    await follow(clientOf(w), new Map([['web', undefined]]), terminal, { givesUp: true }),
    1,
  )
  assert.match(notes.join(), /no version that worked .* failed \d times/)
  await w.stop()
})

test.run()
