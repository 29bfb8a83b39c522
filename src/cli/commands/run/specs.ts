/** The tasks of `meseta run`, for the SDK. */
import type { TaskGroup, TaskSpec } from '../../../framework/index.ts'
import { containerOf, portsOf } from '../../../submit/tasks/container.ts'
import { volumesWanted } from '../../../submit/tasks/feasibility.ts'
import type { RunOptions } from '../../../submit/tasks/options.ts'
import { secretsOf } from '../../../submit/tasks/secrets.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { healthOf } from '../../../submit/tasks/health.ts'

/** What is to run. */
export interface Work {
  readonly specs: readonly TaskSpec[]
  /** Set if they run together on one agent. */
  readonly group?: TaskGroup & { readonly nameOf: (spec: TaskSpec) => string }
  /**
   * Options that tell what an agent needs. The first have the amounts of all that one agent must
   * have room for.
   */
  readonly wants: readonly RunOptions[]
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
  const { instances } = given.options
  const unique = uniqueName(given.name)
  const width = String(instances).length
  const spec = specOf(given)
  const specs = Array.from({ length: instances }, (_, index) => ({
    ...spec,
    name: instances === 1 ? unique : `${unique}-${String(index + 1).padStart(width, '0')}`,
  }))
  return { specs, wants: [given.options], helpers: new Set() }
}

export function specOf({ options, operands, graceMs, terminal }: Given): Omit<TaskSpec, 'name'> {
  const { cpus, mem, disk, gpus, volume, revocable, env, user, shell, tty } = options
  const isImagesOwn = options.image !== '' && (options.args || operands.length === 0)
  const stop_signal = options.stop_signal || (isImagesOwn ? 'image' : '')
  const publish = portsOf(options)
  const volumes = volumesWanted({ volume })
  const healthCheck = healthOf(options)
  return {
    ...{ cpus, mem, ...(disk > 0 && { disk }), ...(volumes.length > 0 && { volumes }), revocable },
    ...{
      ...(gpus > 0 && { gpus }),
      ...(publish.length > 0 && { publish }),
      ...containerOf({ ...options, stop_signal }),
      ...(healthCheck !== undefined && { healthCheck }),
    },
    // Without a command, the image's own command runs.
    ...(shell
      ? { command: operands.join(' '), shell: true }
      : { command: isImagesOwn ? '' : (operands[0] ?? ''), args: operands, shell: false }),
    env: {
      ...(tty && { TERM: terminal.env.TERM ?? 'xterm' }),
      ...Object.fromEntries(env.map((pair) => splitPair(pair))),
    },
    secrets: secretsOf(options, terminal.env),
    ...(user !== '' && { user }),
    killGraceSeconds: graceMs / 1000,
  }
}

function splitPair(pair: string): [string, string] {
  const equals = pair.indexOf('=')
  return [pair.slice(0, equals), pair.slice(equals + 1)]
}
