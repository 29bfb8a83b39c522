/** The benchmark of entities: requests that replace a whole state, on three replicas with real disks. */
import { randomBytes } from 'node:crypto'
import { systemPorts } from '../adapters/index.ts'
import { natsTransport } from '../adapters/nats/nats.ts'
import { importFile } from '../bundled.ts'
import type { Ports } from '../runtime/index.ts'
import { entitiesModule } from './hosts.ts'
import { type Figures, type Load, measure, warmUpUntilSteady } from './measure.ts'
import { clear, type Testbed } from './testbed.ts'

export interface EntitiesCase {
  readonly entities: number
  /** Of each state. */
  readonly bytes: number
  readonly in_flight: number
  /** The number of turns that each entity keeps. Absent for none. */
  readonly history?: number
}

export interface EntitiesResult extends EntitiesCase, Figures {
  readonly bare_nats?: undefined
}

export type Put = (id: string, text: string) => Promise<unknown>

interface EntitiesModule {
  connect(ports: Ports): Promise<{ readonly put: Put; close(): Promise<void> }>
}

/** One request in so many is timed. */
const TIMED = 7

export async function measureEntities(
  testbed: Testbed,
  given: EntitiesCase,
  { durationMs }: { readonly durationMs: number },
): Promise<EntitiesResult> {
  const { broker, master, agents } = testbed.hosts
  const { history } = given
  testbed.progress('starting the replicas')
  await Promise.all(
    [master, agents, broker].map((host, index) =>
      host.start({ part: 'replica', index, ...(history && { history }) }),
    ),
  )
  const { put, close } = await connectNotes(testbed.url)
  const load = keepPutting(put, given, testbed.fail)
  try {
    // Each turn writes the whole history, so only a full one shows its cost.
    await warmUpUntilSteady(
      testbed,
      load,
      given.entities * (history ?? 1) + 4 * given.in_flight,
      Math.min(durationMs, 10_000),
    )
    return { ...given, ...(await measure(testbed, load, durationMs)) }
  } finally {
    void load.stop()
    await close()
    await clear(testbed)
  }
}

export async function connectNotes(url: string): ReturnType<EntitiesModule['connect']> {
  const { connect } = (await importFile(entitiesModule)) as EntitiesModule
  return connect(
    systemPorts({ transport: natsTransport({ servers: [url] }), log: { level: 'error' } }),
  )
}

/** Goes round the entities, and gives each a random text. */
export function keepPutting(
  put: Put,
  { entities, bytes, in_flight }: EntitiesCase,
  fail: (error: unknown) => void,
): Load & { stop(): Promise<unknown> } {
  const letters = randomBytes(2 ** 20).toString('base64')
  const latenciesMs: number[] = []
  let asked = 0
  let answered = 0
  let isStopped = false
  const work = async () => {
    while (!isStopped) {
      const number = asked++
      const at = Math.floor(Math.random() * (letters.length - bytes))
      const beginMs = number % TIMED === 0 ? performance.now() : undefined
      await put(String(number % entities), letters.slice(at, at + bytes))
      if (beginMs !== undefined) latenciesMs.push(performance.now() - beginMs)
      answered++
    }
  }
  const workers = Array.from({ length: in_flight }, () =>
    work().catch((error) => isStopped || fail(error)),
  )
  const stop = () => {
    isStopped = true
    return Promise.all(workers)
  }
  return { unit: 'turns', part: 'client', count: () => answered, latenciesMs, stop }
}
