/** Three masters of a benchmark's cluster. */
import { subjects } from '../../protocol/subjects.ts'
import { type Pid, parsePid } from '../../src/runtime/index.ts'
import type { BenchCluster, BenchNode } from './bench-cluster.ts'

/** Times are those of `performance.now()`. */
export interface FailOver {
  /** Epoch of the killed master. */
  readonly name: string
  readonly killedMs: number
  /** When its successor announced itself. */
  readonly electedMs: number
}

const names = ['m1', 'm2', 'm3']
/** The leader of a large cluster may be busy. */
const askMs = 5000
const pauseMs = 20
/** Maximum time until the masters reach the expected state. */
const limitMs = 60_000

export class Masters {
  /** The default. */
  readonly leaseMs = 2000
  /** Number of announced leaders. */
  elections = 0
  readonly #bench: BenchCluster
  readonly #flags: readonly string[]
  readonly #nodes = new Map<string, BenchNode>()
  readonly #directories = new Map<string, string>()

  private constructor(bench: BenchCluster, flags: readonly string[]) {
    this.#bench = bench
    this.#flags = flags
    for (const name of names) this.#directories.set(name, bench.directory())
    bench.nats.subscribe(subjects(bench.cluster).events('leader'), {
      callback: () => {
        this.elections++
      },
    })
  }

  /**
   * Resolves when there is a leader and all replicas vote. Options that `flags` do not set have
   * their defaults.
   */
  static async start(bench: BenchCluster, flags: readonly string[] = []): Promise<Masters> {
    const masters = new Masters(bench, flags)
    await Promise.all(names.map((name) => masters.restart(name)))
    await masters.whole()
    return masters
  }

  /** Restarts a killed master on its directory. */
  async restart(name: string): Promise<void> {
    const own = ['--work-dir', this.#directories.get(name)!, '--replicas', names.join(',')]
    const node = await this.#bench.start('master', [...own, ...this.#flags], { name })
    this.#nodes.set(name, node)
  }

  /** Kills the leader with SIGKILL. Resolves when another one leads. */
  async failOver(): Promise<FailOver> {
    const { nats, cluster } = this.#bench
    const name = await this.#leader()
    const electedMs = new Promise<number>((resolve) =>
      nats.subscribe(subjects(cluster).events('leader'), {
        max: 1,
        callback: () => resolve(performance.now()),
      }),
    )
    await nats.flush()
    const killedMs = performance.now()
    await this.#nodes.get(name)?.kill()
    return { name, killedMs, electedMs: await electedMs }
  }

  /** The process of the leader. */
  async leader(): Promise<BenchNode> {
    return this.#nodes.get(await this.#leader())!
  }

  /** Resolves when there is a leader and all replicas vote. */
  async whole(): Promise<void> {
    const deadline = performance.now() + limitMs
    while (!(await this.#isWhole())) {
      if (performance.now() > deadline) throw new Error(`no three masters after ${limitMs} ms`)
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
  }

  async #isWhole(): Promise<boolean> {
    try {
      await this.#leader()
      return (await Promise.all(names.map((name) => this.#votes(name)))).every(Boolean)
    } catch {
      // Nobody leads, or the leader is too busy to answer.
      return false
    }
  }

  /** The address of the leader's actor. */
  async leaderPid(): Promise<Pid> {
    return (await this.#ask<{ pid: Pid }>(this.#subjects.leader)).pid
  }

  async #leader(): Promise<string> {
    return parsePid(await this.leaderPid()).node
  }

  async #votes(name: string): Promise<boolean> {
    const { actors } = await this.#ask<{ actors: Array<{ id: string; state?: string }> }>(
      this.#subjects.nodeActors(name),
    )
    return actors.find(({ id }) => id === 'log')?.state === 'voting'
  }

  get #subjects() {
    return subjects(this.#bench.cluster)
  }

  async #ask<T>(subject: string): Promise<T> {
    return (await this.#bench.nats.request(subject, '{}', { timeout: askMs })).json<T>()
  }
}
