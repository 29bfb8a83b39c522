/** When the instances of a service start, and whether they start again (service-spec.ts). */
import { ok } from '../../protocol/result.ts'
import {
  type Field,
  integer,
  list,
  oneOf,
  optional,
  table,
  type Values,
  withDefault,
} from './fields.ts'
import { isTable } from './literal.ts'
import { name } from './task-spec.ts'

/**
 * `start`: an instance runs, healthy or not. `available`: one is available. `success`: all have
 * completed in the wanted version.
 */
export type Condition = 'start' | 'available' | 'success'

/** An entry of `after`. A name alone waits until that service is available. */
export type Dependency = string | { readonly service: string; readonly on: Condition }

const longForm = table({
  service: name,
  on: withDefault(oneOf<Condition>('start', 'available', 'success'), 'available'),
})

const dependency: Field<Dependency> = {
  isText: true,
  read(value) {
    if (!isTable(value)) return name.read(value)
    const read = longForm.read(value)
    return read.ok && read.value.on === 'available' ? ok(read.value.service) : read
  },
}

export const lifecycle = {
  /** Its instances wait for these services. */
  after: withDefault(list(dependency), []),
  /** After which exits of its own a program starts again. Default: `always`. */
  restart: optional(oneOf('always', 'on-failure', 'never')),
  /** How often `on-failure` starts an instance again. Default: without limit. */
  restart_max: optional(integer(1)),
}

export function dependencyName(entry: Dependency): string {
  return typeof entry === 'string' ? entry : entry.service
}

export function conditionOf(entry: Dependency): Condition {
  return typeof entry === 'string' ? 'available' : entry.on
}

export function renameDependency(entry: Dependency, rename: (name: string) => string): Dependency {
  return typeof entry === 'string' ? rename(entry) : { ...entry, service: rename(entry.service) }
}

type Restarted = Partial<Pick<Values<typeof lifecycle>, 'restart' | 'restart_max'>>

/** Whether an instance that exits with 0 stays ended. */
export function mayComplete({ restart }: Restarted): boolean {
  return restart === 'on-failure' || restart === 'never'
}

/** How often an instance starts again after its program has exited with an error. */
export function restartsMax({ restart, restart_max = Infinity }: Restarted): number {
  return restart === 'never' ? 0 : restart_max
}

export function validateLifecycle(
  given: Restarted & { readonly scale?: unknown; readonly state_replicas?: unknown },
): string | undefined {
  if (given.restart_max !== undefined && given.restart !== 'on-failure')
    return 'has restart_max, which needs restart = "on-failure"'
  if (!mayComplete(given)) return undefined
  if (given.scale !== undefined)
    return 'has scale, which would count completed instances as working: leave out restart or scale'
  return given.state_replicas === undefined
    ? undefined
    : 'has state_replicas, whose instances must keep running: leave out restart'
}
