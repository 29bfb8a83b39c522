/**
 * Scenarios that hold for both SDKs. `test/integration/sdks-long.test.ts` runs the files of
 * `scenarios/`, and `npm run docs` writes their texts into docs/reference/sdk-behaviour.md.
 *
 * A scenario's body runs for both languages at the same time. It drives programs, whose commands
 * are the functions in `puppets/`. A topic that needs more adds a pair of files there.
 *
 * @example
 * export const topic = new Topic('Tasks')
 *
 * topic.scenario('a task exits with 0', 'it is `TASK_FINISHED`', async (sdk) => {
 *   const program = await sdk.framework(await plainCluster())
 *   await program.launch({ id: 'one', command: 'true' })
 *   await program.status('one', 'TASK_FINISHED')
 * })
 */
import { type ClusterOptions, startCluster, type TestCluster } from '../support/cluster.ts'
import { type Language, Program, type Start } from './program.ts'

export interface Scenario {
  readonly when: string
  readonly outcome: string
  readonly body: (sdk: Sdk) => Promise<void>
}

export class Topic {
  readonly title: string
  readonly scenarios: Scenario[] = []

  constructor(title: string) {
    this.title = title
  }

  /** The texts are the cells of the manual's table, so write them as plain string literals. */
  scenario(when: string, outcome: string, body: Scenario['body']): void {
    this.scenarios.push({ when, outcome, body })
  }
}

export const languages: readonly Language[] = ['javascript', 'python']

/** Starting a process costs more than most scenarios, so they are used again. */
const idle: Record<Language, Program[]> = { javascript: [], python: [] }
const endings: Array<() => unknown> = []

/** Something that is made when a scenario first needs it, and ended after the last scenario. */
export function shared<T>(make: () => Promise<T>, end: (made: T) => unknown): () => Promise<T> {
  let made: Promise<T> | undefined
  return () => {
    made ??= make().then((value) => {
      endings.push(() => end(value))
      return value
    })
    return made
  }
}

/** A scenario that kills a member must start it again. */
export function sharedCluster(options: ClusterOptions): () => Promise<TestCluster> {
  return shared(
    () => startCluster(options),
    (cluster) => cluster.stop(),
  )
}

/** Each has `nats-server`, `master` and `agent-1`. */
export const plainCluster = sharedCluster({ secured: false })
export const secureCluster = sharedCluster({ secured: true })

/** The variables that lead a program to a cluster. */
export function variablesFor({ natsUrl, login }: TestCluster): Record<string, string> {
  const file = login.credentialsFile
  return { MESETA_NATS_URL: natsUrl, ...(file && { MESETA_NATS_CREDENTIALS: file }) }
}

/** What the two runs of a scenario share. */
interface Run {
  readonly meetings: Array<{ arrived: number; readonly outcome: PromiseWithResolvers<unknown> }>
  /** Rejects when either has failed. */
  readonly failure: PromiseWithResolvers<never>
  readonly endings: Array<() => unknown>
}

/** The run of a scenario in one language. */
export class Sdk {
  readonly language: Language
  readonly programs: Program[] = []
  readonly #run: Run
  #meetings = 0

  constructor(language: Language, run: Run) {
    this.language = language
    this.#run = run
  }

  /** A program without a framework. */
  program(): Program {
    const program = idle[this.language].pop() ?? new Program(this.language)
    this.programs.push(program)
    return program
  }

  /** A program whose framework has subscribed. It is torn down after the scenario. */
  async framework(cluster: TestCluster, options: Start = {}): Promise<Program> {
    const program = this.program()
    await program.start({ ...options, env: { ...variablesFor(cluster), ...options.env } })
    await program.next('subscribed')
    return program
  }

  /** Waits until the other language is here too, and then acts once for both. */
  together<T>(action: () => T | Promise<T>): Promise<T> {
    const { meetings, failure } = this.#run
    const at = this.#meetings++
    meetings[at] ??= { arrived: 0, outcome: Promise.withResolvers() }
    const meeting = meetings[at]
    if (++meeting.arrived === languages.length) meeting.outcome.resolve(Promise.try(action))
    return Promise.race([meeting.outcome.promise as Promise<T>, failure.promise])
  }

  /** Runs after the scenario has ended in both languages, also if it fails. The last runs first. */
  afterwards(end: () => unknown): void {
    this.#run.endings.push(end)
  }
}

let current: { readonly run: Run; readonly sdks: readonly Sdk[] } | undefined

export async function runScenario({ body }: Scenario): Promise<void> {
  const run: Run = { meetings: [], failure: Promise.withResolvers(), endings: [] }
  run.failure.promise.catch(() => {})
  const sdks = languages.map((language) => new Sdk(language, run))
  current = { run, sdks }
  const failures: string[] = []
  const attempt = (sdk: Sdk) =>
    body(sdk).catch((error: Error & { details?: string }) => {
      run.failure.reject(new Error('it has failed in the other language'))
      const seen = sdk.programs.flatMap(({ events, log }) => [
        ...events.slice(-20).map((event) => JSON.stringify(event).slice(0, 400)),
        log.slice(-2000),
      ])
      failures.push([`in ${sdk.language}: ${error.stack}`, error.details, ...seen].join('\n'))
    })
  await Promise.all(sdks.map(attempt))
  if (failures.length > 0) throw new Error(failures.join('\n'))
}

export async function endScenario(): Promise<void> {
  if (current === undefined) return
  const { run, sdks } = current
  current = undefined
  const release = async (language: Language, program: Program) => {
    if (program.isAlive) await program.reset()
    if (program.isAlive) idle[language].push(program)
  }
  await Promise.all(
    sdks.flatMap(({ language, programs }) => programs.map((each) => release(language, each))),
  )
  for (const end of run.endings.toReversed()) await end()
}

export async function endShared(): Promise<void> {
  await Promise.all(languages.flatMap((each) => idle[each].splice(0)).map((each) => each.kill()))
  await Promise.all(endings.splice(0).map((end) => end()))
}
