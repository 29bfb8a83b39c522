/** The tasks of `meseta run`, for the SDK. */

import type { HealthCheck } from '../../../../protocol/v1/command.ts'
import { usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import type { TaskGroup, TaskSpec } from '../../../framework/index.ts'
import { containerOf, describeTask, portsOf } from '../../../submit/tasks/container.ts'
import { type PlacementOptions, volumesWanted } from '../../../submit/tasks/feasibility.ts'
import { healthOf } from '../../../submit/tasks/health.ts'
import type { RunOptions } from '../../../submit/tasks/options.ts'
import { secretsOf } from '../../../submit/tasks/secrets.ts'
import { variablesOf } from '../../../submit/variables.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { featuresNeeded } from '../../../workloads/fit/features.ts'
import {
  type ContainerAdditions,
  commandOf,
  secretVariables,
  type TaskDescription,
} from '../../../workloads/task-info.ts'
import { enteringWorkdir, lineIn } from '../../../workloads/workdir.ts'

/** What is to run. */
export interface Work {
  readonly specs: readonly TaskSpec[]
  /** Set if they run together on one agent. */
  readonly group?: TaskGroup & { readonly nameOf: (spec: TaskSpec) => string }
  /** What one agent must have: for a task, or for the whole group. */
  readonly placement: PlacementOptions
  /** Names of specs that end with the others, and whose end does not matter. */
  readonly helpers: ReadonlySet<string>
}

export interface Given {
  readonly options: RunOptions
  readonly operands: readonly string[]
  readonly name: string
  readonly graceMs: number
  readonly terminal: Terminal
}

/** Ids differ between runs, so that "task logs NAME" finds only one of them. */
export function uniqueName(name: string): string {
  return `${name}-${crypto.randomUUID().slice(0, 6)}`
}

/** One command, as often as wanted. */
export function singleWork(given: Given): Work {
  const { options, operands } = given
  const { instances } = options
  const unique = uniqueName(given.name)
  const width = String(instances).length
  const spec = specOf(given, describeTask(options, operands))
  const specs = Array.from({ length: instances }, (_, index) => ({
    ...spec,
    name: instances === 1 ? unique : `${unique}-${String(index + 1).padStart(width, '0')}`,
  }))
  const placement = { ...options, features: featuresNeeded([spec]) }
  return { specs, placement, helpers: new Set() }
}

/** The options apply where the description is silent. @throws CommandError USAGE */
export function specOf(
  { options, graceMs, terminal }: Omit<Given, 'operands'>,
  described: TaskDescription,
  additions?: ContainerAdditions,
): Omit<TaskSpec, 'name'> {
  const env = { ...variablesOf(options.env), ...described.env }
  const task = enteringWorkdir({ ...described, env })
  const { cpus = options.cpus, mem = options.mem, disk = options.disk, user = options.user } = task
  const { gpus, revocable, tty } = options
  const { value: command = '', arguments: args, shell = false } = commandOf(task.command, task.args)
  const publish = portsOf(options)
  const volumes = volumesWanted(options)
  const healthCheck = checkIn(described, healthOf(options))
  const secrets = { ...secretsOf(options, terminal.env), ...secretVariables(task) }
  const twice = Object.keys(secrets).find((name) => Object.hasOwn(env, name))
  if (twice !== undefined) throw usage(`${twice} is both a secret and a plain variable`)
  return {
    cpus,
    mem,
    revocable,
    command,
    shell,
    secrets,
    ...(args !== undefined && { args }),
    ...(disk > 0 && { disk }),
    ...(gpus > 0 && { gpus }),
    ...(volumes.length > 0 && { volumes }),
    ...(publish.length > 0 && { publish }),
    ...containerOf(options, task, additions),
    ...(healthCheck !== undefined && { healthCheck }),
    env: { ...(tty && { TERM: terminal.env.TERM ?? 'xterm' }), ...env },
    ...(user !== '' && { user }),
    killGraceSeconds: graceMs / 1000,
  }
}

/** In an image, the agent chooses the directory of a check. */
function checkIn(
  { workdir, image }: TaskDescription,
  check: HealthCheck | undefined,
): HealthCheck | undefined {
  const line = check?.command?.value
  if (line === undefined || workdir === undefined || image !== undefined) return check
  return { ...check, command: { ...check?.command, value: lineIn(workdir, line) } }
}

export interface FollowRun extends Given {
  readonly client: ClusterClient
  readonly timeoutMs: number | undefined
  readonly work: Work
}
