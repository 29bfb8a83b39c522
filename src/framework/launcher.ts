/**
 * Sends the ACCEPT calls of a driver, and records their tasks. One wrong task would make the master
 * drop the whole call, so such tasks are taken out first, and get their final status from here.
 */

import { type Call, validateCall } from '../../protocol/scheduler/index.ts'
import { executorOf, type Launch } from '../../protocol/scheduler/launches.ts'
import { usesVolume } from '../../protocol/scheduler/task-volumes.ts'
import { excessText } from '../../protocol/sizes.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import type { Context } from '../runtime/index.ts'
import type { KnownTasks } from './known-tasks.ts'
import {
  type Accept,
  excessOf,
  formProblem,
  idOf,
  mistakeIn,
  type Refusal,
  refusalsOf,
  statusesOf,
  without,
} from './refusals.ts'
import type { ReportedTasks } from './reported-tasks.ts'

/** What the launcher needs of its driver. */
export interface LauncherArgs {
  readonly cx: Context
  readonly callSubject: string
  readonly tasks: KnownTasks
  /** Undefined if the author gets raw statuses. */
  reported(): ReportedTasks | undefined
  inTurn(run: () => void): void
  encode(call: Call): Uint8Array
  /** Sends a call as a request, and reports if the master finds it malformed. */
  ask(call: Call, onMalformed: (message: string) => void): void
  /** A task is not known if its id belongs to another. */
  report(status: TaskStatus, isKnown: boolean): void
}

export class Launcher {
  readonly #args: LauncherArgs
  #timers = 0

  constructor(args: LauncherArgs) {
    this.#args = args
  }

  accept(given: Accept): void {
    const namesakes = refusalsOf(given, (launch) => this.#record(launch))
    const known = this.#refuse(given, namesakes, false)
    const mistakes = refusalsOf(known, (launch) => mistakeIn(known, launch))
    const call = this.#refuse(known, mistakes)
    this.#args.inTurn(() => {
      const checked = validateCall(call)
      // The check returns a copy if there are unknown fields, which may have values of any kind.
      if (checked.ok && checked.value === call) this.#send(call)
      else this.#sendRest(this.#refuse(call, refusalsOf(call, formProblem)))
    })
  }

  /** Records the tasks of a launch, or returns why their ids cannot be used. */
  #record(launch: Launch): string | undefined {
    const { cx, tasks } = this.#args
    const reported = this.#args.reported()
    const ids = launch.tasks.map((task) => idOf(task, 'task_id'))
    const taken = reported && ids.find((id, at) => reported.isTaken(id) || ids.indexOf(id) < at)
    if (taken !== undefined)
      return `task.task_id: '${taken}' belongs to a task that may still run; choose a new id`
    for (const [at, task] of launch.tasks.entries()) {
      tasks.launched(ids[at]!, idOf(task, 'agent_id'), cx.monotonic())
      reported?.launched(ids[at]!, usesVolume(task, executorOf(launch)))
    }
    return undefined
  }

  /** Sends a call whose tasks are well-formed. A newer master may accept other parts that are not. */
  #sendRest(call: Accept): void {
    if (validateCall(call).ok) this.#send(call)
    else this.#args.ask(call, (message) => this.#drop(call, message))
  }

  #send(call: Accept): void {
    const { cx, callSubject, encode } = this.#args
    let data = encode(call)
    if (data.length > cx.maxPayload) {
      const excess = excessOf(call, cx.maxPayload)
      const rest = this.#refuse(call, excess)
      // The dropped tasks need the rest of the offer again.
      const isDropped = excess.some(({ state }) => state === 'TASK_DROPPED')
      const filters = isDropped && { filters: { refuse_seconds: 0 } }
      data = encode({ ...rest, accept: { ...rest.accept, ...filters } })
      if (data.length > cx.maxPayload) {
        this.#drop(rest, `the call has ${excessText(data.length, cx.maxPayload)}`)
        return
      }
    }
    cx.publish(callSubject, data)
  }

  /** Gives the offers back, and fails all tasks. */
  #drop(call: Accept, message: string): void {
    const { cx, callSubject, encode } = this.#args
    const { framework_id, accept } = call
    const decline = { offer_ids: accept.offer_ids ?? [] }
    cx.log('error', 'failed to accept offers', { reason: message })
    cx.publish(callSubject, encode({ type: 'DECLINE', framework_id, decline }))
    const refusals = refusalsOf(call, () => message)
    this.#refuse(call, refusals)
  }

  /** Returns the call without these launches. The author learns of them after the current callback. */
  #refuse(call: Accept, refusals: readonly Refusal[], areKnown = true): Accept {
    if (refusals.length === 0) return call
    const { cx, inTurn, report } = this.#args
    const statuses = refusals.flatMap(statusesOf)
    const reportAll = () => {
      for (const status of statuses) report(status, areKnown)
    }
    inTurn(() => cx.after(`refusal ${++this.#timers}`, 0, reportAll))
    const launches = refusals.map(({ launch }) => launch)
    return without(call, launches)
  }
}
