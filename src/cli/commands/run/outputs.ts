/** Prints what the tasks of `meseta run` write, and passes standard input on. */

import { inputOf, type Typing, typeInto } from '../../../cluster/exec.ts'
import type { TaskProgress } from '../../../framework/index.ts'
import { sandboxPath } from '../../../sandbox/task.ts'
import { printStreams } from '../../../submit/task-output.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import type { FollowRun } from './specs.ts'

export class Outputs {
  readonly #run: FollowRun
  readonly #frameworkId: () => string
  readonly #ofGroup = new Map<TaskProgress, Promise<void>>()
  #ofSingle: Promise<void> | undefined
  #typing: Typing | undefined
  #isComplete = true

  constructor(run: FollowRun, frameworkId: () => string) {
    this.#run = run
    this.#frameworkId = frameworkId
  }

  /** Begins to follow a single task, or a task in a group, whose lines get its name. */
  changed(task: TaskProgress): void {
    const { work, options, terminal } = this.#run
    const isRunning = task.state === 'TASK_RUNNING'
    if (work.group !== undefined) {
      if (!(isRunning || task.done) || this.#ofGroup.has(task) || !hasSandbox(task)) return
      this.#ofGroup.set(task, noted(this.#print(task, work.group.nameOf(task.spec)), terminal))
    } else if (work.specs.length === 1 && isRunning && this.#ofSingle === undefined) {
      for (const line of portLines(task)) terminal.note(line)
      this.#ofSingle = this.#print(task)
      // A failure is reported when the task has ended.
      this.#ofSingle.catch(() => undefined)
      if (options.interactive) this.#typing = typeFor(this.#run, task)
    }
  }

  /** Resolves once the output of the ended tasks has been printed. */
  async finish([task]: readonly TaskProgress[], wasStopped: boolean): Promise<void> {
    const { work, terminal } = this.#run
    if (work.group === undefined && work.specs.length === 1 && task?.done && hasSandbox(task)) {
      // A task that ended before it was seen running also has output.
      const output = this.#ofSingle ?? this.#print(task)
      await (wasStopped ? noted(output, terminal) : output)
    }
    await Promise.all(this.#ofGroup.values())
  }

  /** False if the agent has rotated some of it away before it was printed. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  stop(): void {
    this.#typing?.stop()
  }

  /** Prints both outputs of a task as they grow; resolves once all of both has been printed. */
  #print(task: TaskProgress, name?: string): Promise<void> {
    const { client, terminal } = this.#run
    const { taskId = '', status } = task
    const path = sandboxPath({
      framework_id: { value: this.#frameworkId() },
      ...(status?.executor_id && { executor_id: status.executor_id }),
      ...(status && { statuses: [status] }),
      task_id: { value: taskId },
    })
    const inGroup = name !== undefined && { taskId, prefix: `${oneLine(name)} | ` }
    const onLoss = () => {
      this.#isComplete = false
    }
    const stream = { tail: -1, ended: () => task.done, onLoss, ...inGroup }
    return printStreams(client, { agentId: task.agentId ?? '', path }, stream, terminal)
  }
}

/** A task that the master refused has never reached an agent. */
function hasSandbox({ taskId, state }: TaskProgress): boolean {
  return taskId !== undefined && state !== 'TASK_ERROR'
}

/** The reason of the end is known: further errors are shown and change nothing. */
function noted(output: Promise<void>, terminal: Terminal): Promise<void> {
  return output.catch((error: Error) =>
    terminal.note(`could not read the rest of the output: ${error.message}`),
  )
}

/** Prints the task's ports on the host, which may be any that were free. */
function portLines({ hostname, status }: TaskProgress): string[] {
  const networks = status?.container_status?.network_infos ?? []
  return networks.flatMap(({ port_mappings = [] }) =>
    port_mappings.map(
      ({ host_port, container_port }) =>
        `port ${host_port} of ${hostname} is forwarded to port ${container_port} of the task`,
    ),
  )
}

/** Passes standard input on. */
function typeFor({ client, options, terminal }: FollowRun, { agentId, status }: TaskProgress) {
  const containerId = status?.container_status?.container_id ?? { value: '' }
  const write = inputOf({ client, agentId: agentId ?? '', containerId })
  const typing = typeInto(write, { terminal: options.tty, closes: true })
  typing.trouble.catch(({ message }: Error) => terminal.note(`cannot forward input: ${message}`))
  return typing
}
