/** The programs of simulated services and jobs, and the record of what they really did. */
import type { Behaviour } from '../../../src/adapters/memory/memory-processes.ts'
import type { Clock, SpawnOptions } from '../../../src/runtime/ports.ts'
import type { SimulatedHost } from '../host.ts'

/** All take `startMs` to get ready, unless they never do. */
export const qualities = ['good', 'crashes late', 'never ready', 'fails at once'] as const
export type Quality = (typeof qualities)[number]

/** Longer than `healthy_after`, which therefore must not count from the start. */
const startMs = 8000
/** After it is ready; shorter than `healthy_after`. */
const crashMs = 3000
const shutdownMs = 2000
/** The longest that a task of a job runs. */
export const elementMsMax = 4000 + 1700 * 3

export interface Instance {
  readonly taskId: string
  readonly service: string
  readonly index: number
  readonly host: string
  readonly quality: Quality
  /** Infinity: never. */
  readonly readyMs: number
  /** When it got SIGTERM. */
  stoppedMs?: number
  endedMs?: number
}

export interface Element {
  readonly taskId: string
  readonly run: string
  readonly host: string
  /** It ran to its end and exited with 0. */
  hasFinished: boolean
  /** Its host lost power afterwards, perhaps before anyone knew how it ended. */
  isForgotten: boolean
  isOver: boolean
}

export interface Observers {
  stopping(instance: Instance): void
  starting(token: string, element: Element, earlier: readonly Element[]): void
}

export class Programs {
  readonly instances: Instance[] = []
  /** By the token of a submission and the index. */
  readonly elements = new Map<string, Element[]>()
  readonly #clock: Clock
  readonly #observers: Observers

  constructor(clock: Clock, hosts: readonly SimulatedHost[], observers: Observers) {
    this.#clock = clock
    this.#observers = observers
    for (const host of hosts) this.#install(host)
  }

  /** Those that serve now. */
  up(service: string): Instance[] {
    const nowMs = this.#clock.monotonic()
    return this.instances.filter(
      (each) =>
        each.service === service &&
        each.readyMs <= nowMs &&
        (each.stoppedMs ?? each.endedMs) === undefined,
    )
  }

  #install({ name, processes }: SimulatedHost): void {
    const script = (command: string, behaviour: (options: SpawnOptions) => Behaviour) =>
      processes.script(({ args }) => args.at(-1) === command, behaviour)
    const check = (passes: boolean): Behaviour => ({ runMs: 0, exitCode: passes ? 0 : 1 })
    const isUp = ({ env }: SpawnOptions) =>
      this.up(env.MESETA_SERVICE ?? '').some(({ taskId }) => taskId === env.MESOS_TASK_ID)
    script('serve', (options) => this.#serve(options, name))
    script('compute', (options) => this.#compute(options, name))
    script('is-up', (options) => check(isUp(options)))
    // As the members of a database do.
    script('is-complete', (options) => check(isUp(options) && this.up('store').length === 3))

    const { kill, crash } = processes
    processes.kill = (pid, signal, group) => {
      const { options } = processes.running().find((each) => each.pid === pid) ?? {}
      if (signal === 'SIGTERM' && options?.args.at(-1) === 'serve') this.#stop(options)
      return kill(pid, signal, group)
    }
    processes.crash = () => {
      for (const element of [...this.elements.values()].flat())
        element.isForgotten ||= element.host === name
      crash()
    }
  }

  #serve({ env }: SpawnOptions, host: string): Behaviour {
    const { MESOS_TASK_ID: taskId = '', MESETA_SERVICE: service = '', NEEDS: needs } = env
    const quality = env.QUALITY as Quality
    const fails =
      quality === 'fails at once' || (needs !== undefined && this.up(needs).length === 0)
    const isNever = fails || quality === 'never ready'
    const readyMs = isNever ? Number.POSITIVE_INFINITY : this.#clock.monotonic() + startMs
    const instance: Instance = {
      taskId,
      service,
      index: Number(env.MESETA_INDEX),
      host,
      quality,
      readyMs,
    }
    this.instances.push(instance)
    const runMs = fails ? 100 : quality === 'crashes late' ? startMs + crashMs : undefined
    return {
      ...(runMs !== undefined && { runMs, exitCode: 1 }),
      onTerminate: { afterMs: shutdownMs, exitCode: 0 },
      program: () => () => {
        instance.endedMs = this.#clock.monotonic()
      },
    }
  }

  #stop({ env }: SpawnOptions): void {
    const instance = this.instances.findLast(({ taskId }) => taskId === env.MESOS_TASK_ID)
    if (instance === undefined || instance.stoppedMs !== undefined) return
    instance.stoppedMs = this.#clock.monotonic()
    this.#observers.stopping(instance)
  }

  #compute({ env }: SpawnOptions, host: string): Behaviour {
    const { MESOS_TASK_ID: taskId = '', MESETA_RUN: run = '', TOKEN: token } = env
    const key = `${token} ${env.MESETA_INDEX}`
    const earlier = this.elements.get(key) ?? []
    const element = { taskId, run, host, hasFinished: false, isForgotten: false, isOver: false }
    this.#observers.starting(key, element, earlier)
    this.elements.set(key, [...earlier, element])
    // Tasks end at different times, so that a host is seldom free by chance.
    const runMs = elementMsMax - 1700 * (3 - ((Number(run) + Number(env.MESETA_INDEX)) % 4))
    const endMs = this.#clock.monotonic() + runMs
    return {
      runMs,
      program: () => () => {
        element.isOver = true
        element.hasFinished = this.#clock.monotonic() >= endMs - 1
      },
    }
  }
}
