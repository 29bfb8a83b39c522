/**
 * A framework whose data outlives its tasks: it reserves disk, makes a volume of it, has one task write
 * there and another one read, and gives everything back. Run it beside `meseta up`:
 *
 *     npx tsx examples/volume-framework.mts
 *
 * On a secure cluster, use a framework's login called `till`, or as the member of a team:
 *
 *     meseta framework run till --login reservations -- npx tsx examples/volume-framework.mts
 */
import { connectScheduler, type Driver, operations, Room } from 'meseta'
import { isTerminal, type Offer } from 'meseta/protocol'

const role = process.env.MESETA_FRAMEWORK_ROLE ?? 'till'
const need = { cpus: 0.1, mem: 32 }

/** What is to be done with the next offer that allows it. */
let step: 'write' | 'read' | 'give back' | 'nothing' = 'write'
let hasVolume = false

// With a login, a reservation and a volume must name its principal.
const space = () => operations.reserved('disk', 64, role, principal)
const till = () => operations.volume('till', 64, role, 'data', principal)

function launch(offer: Offer, name: string, command: string) {
  const task = new Room(offer).task(need, command, { name })
  const task_infos = [{ ...task, resources: [...(task.resources ?? []), till()] }]
  return { type: 'LAUNCH' as const, launch: { task_infos } }
}

function answer(offer: Offer, driver: Driver): void {
  const room = new Room(offer)
  const withVolume = room.fits({ ...need, volumes: [{ id: 'till' }] })
  if (step === 'write' && room.fits({ ...need, disk: 64 })) {
    step = 'nothing'
    const make = [operations.reserve([space()], 'reserve'), operations.create([till()], 'create')]
    driver.accept([offer], [...make, launch(offer, 'writer', 'echo 42 > data/total')])
  } else if (step === 'read' && withVolume) {
    step = 'nothing'
    driver.accept([offer], [launch(offer, 'reader', 'test "$(cat data/total)" = 42')])
  } else if (step === 'give back' && withVolume) {
    step = 'nothing'
    const end = [
      operations.destroy([till()], 'destroy'),
      operations.unreserve([space()], 'unreserve'),
    ]
    driver.accept([offer], end)
  } else driver.decline([offer], { refuse_seconds: 1 })
}

const { principal, ended } = await connectScheduler({
  framework: { name: 'till', role },
  callbacks: {
    offers(offers, driver) {
      for (const offer of offers) answer(offer, driver)
    },
    update({ task_id, state, message = '' }, driver) {
      const hasFailed = isTerminal(state) && state !== 'TASK_FINISHED'
      console.log(`${task_id.value} ${state}${hasFailed ? ` ${message}` : ''}`)
      if (state === 'TASK_LOST' && !hasVolume) step = 'write'
      else if (hasFailed) {
        process.exitCode = 1
        // After a loss, the agent may never offer the volume again.
        if (state === 'TASK_LOST' || !hasVolume) driver.teardown()
        else step = 'give back'
      } else if (state === 'TASK_FINISHED')
        step = task_id.value.startsWith('writer') ? 'read' : 'give back'
    },
    operation({ operation_id, state, message = '' }, driver) {
      console.log(`${operation_id?.value} ${state} ${message}`.trim())
      hasVolume ||= operation_id?.value === 'create' && state === 'OPERATION_FINISHED'
      if (operation_id?.value !== 'unreserve') return
      if (state !== 'OPERATION_FINISHED') process.exitCode = 1
      driver.teardown()
    },
  },
})
await ended
