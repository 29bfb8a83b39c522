/** An instance with init tasks or sidecars: its tasks, and the resources that they add up to. */
import type { TaskDocument } from './task-spec.ts'

type Parts = Readonly<Record<string, TaskDocument & { readonly before_init?: boolean | undefined }>>

export interface WithParts {
  readonly init?: Parts | undefined
  readonly sidecar?: Parts | undefined
}

export interface Part {
  readonly name: string
  readonly kind: 'init' | 'sidecar'
  readonly task: TaskDocument
}

/** In the order in which they start, except that the executor holds back those with `after_main`. */
export function partsOf(instance: WithParts): Part[] {
  // This runs many times for every launch.
  if ((instance.init ?? instance.sidecar) === undefined) return []
  const { init = {}, sidecar = {} } = instance
  const sidecars = (isEarly: boolean) =>
    Object.entries(sidecar)
      .filter(([, { before_init = false }]) => before_init === isEarly)
      .map(([name, task]): Part => ({ name, kind: 'sidecar', task }))
  return [
    ...sidecars(true),
    ...Object.entries(init).map(([name, task]): Part => ({ name, kind: 'init', task })),
    ...sidecars(false),
  ]
}

/** The main task first. */
export function tasksOf<T extends WithParts>(instance: T): Array<T | TaskDocument> {
  return [instance, ...partsOf(instance).map(({ task }) => task)]
}

export interface Amounts {
  readonly cpus: number
  readonly mem: number
  readonly disk: number
  readonly gpus?: number | undefined
}

/** The least that the masters accept for the executor of a task group. */
export const EXECUTOR_AMOUNTS: Amounts = { cpus: 0.01, mem: 32, disk: 1 }

/** What must be free to launch an instance. All its tasks are launched at once. */
export function launchAmounts(instance: Amounts & WithParts): Amounts {
  return amountsOf(instance, ['init', 'sidecar'])
}

/** What an instance keeps once its init tasks have ended. */
export function lastingAmounts(instance: Amounts & WithParts): Amounts {
  return amountsOf(instance, ['sidecar'])
}

function amountsOf(instance: Amounts & WithParts, kinds: ReadonlyArray<Part['kind']>): Amounts {
  // This runs for every pair of task and offer.
  if (instance.init === undefined && instance.sidecar === undefined) return instance
  const parts = partsOf(instance)
  if (parts.length === 0) return instance
  const counted = parts.filter(({ kind }) => kinds.includes(kind)).map(({ task }) => task)
  const sum = (name: 'cpus' | 'mem' | 'disk') =>
    [instance, EXECUTOR_AMOUNTS, ...counted].reduce(
      (total, each) => total + Math.round(each[name] * 1000),
      0,
    ) / 1000
  return { cpus: sum('cpus'), mem: sum('mem'), disk: sum('disk'), gpus: instance.gpus }
}
