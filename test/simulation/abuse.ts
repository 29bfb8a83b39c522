/** Calls that no framework may make. None of them may affect others. (X1) */
import type { Call } from '../../protocol/scheduler/index.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import type { Driver } from '../../src/framework/index.ts'
import type { Random } from '../../src/runtime/ports.ts'

/** Number of calls at once. */
const storm = 50
/** Number of used offers that are remembered and used again. */
const staleMax = 20

export class Abuser {
  readonly #draw: Random
  /** Creates another task like a given one, known to the framework's history. */
  readonly #copyOf: (task: TaskInfo) => TaskInfo
  readonly #stale: Array<readonly [offer: Offer, task: TaskInfo]> = []

  constructor(draw: Random, copyOf: (task: TaskInfo) => TaskInfo) {
    this.#draw = draw
    this.#copyOf = copyOf
  }

  /** Called after an offer was used or declined. */
  abuse(offer: Offer, tasks: readonly TaskInfo[], driver: Driver): void {
    const framework_id = { value: driver.frameworkId }
    const [task] = tasks
    if (task !== undefined) this.#stale.push([offer, task])
    if (this.#stale.length > staleMax) this.#stale.shift()
    switch (this.#draw.int(11)) {
      case 0:
        // Uses the same offer again.
        if (task !== undefined) driver.launch([offer], [this.#copyOf(task)])
        break
      case 1:
        driver.decline([{ ...offer, id: { value: 'no such offer' } }])
        break
      case 2:
        driver.call({ type: 'KILL', framework_id, kill: { task_id: { value: 'framework-1.0' } } })
        break
      case 3: {
        const [old] = this.#stale
        if (old !== undefined) driver.launch([old[0]], [this.#copyOf(old[1])])
        break
      }
      case 4:
        for (let i = 0; i < storm; i++) driver.revive()
        break
      case 5:
        for (let i = 0; i < storm; i++) driver.reconcile()
        break
      case 6: {
        const uuid = this.#draw.bytes(16)
        const of = { uuid, agent_id: offer.agent_id, task_id: { value: 'framework-1.0' } }
        driver.call({ type: 'ACKNOWLEDGE', framework_id, acknowledge: of })
        break
      }
      case 7:
        // A call that does not exist in the protocol.
        driver.call({ type: 'LAUNCH', framework_id, launch: [null] } as unknown as Call)
        break
      case 8:
        // There may be such an offer, which then belongs to another framework.
        driver.accept([{ ...offer, id: { value: this.#near(offer.id.value) } }], [])
        break
      case 9:
        this.#impersonate(driver)
        break
      default:
        driver.reconcile()
    }
  }

  /** On its own subject, but with another framework's id. */
  #impersonate(driver: Driver): void {
    const framework_id = { value: 'framework-1-id' }
    const task_id = { value: 'framework-1.0' }
    if (this.#draw.int(2) === 0) driver.call({ type: 'TEARDOWN', framework_id })
    else driver.call({ type: 'KILL', framework_id, kill: { task_id } })
  }

  /** An offer id close to one that a master just assigned, since masters number their offers. */
  #near(id: string): string {
    return id.replace(/\d+$/, (number) => String(Number(number) + this.#draw.int(9) - 4))
  }
}
