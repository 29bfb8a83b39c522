/** A gateway for tests: a separate process beside a real cluster, accessed with raw bytes. */
import type { TestCluster } from './cluster.ts'
import { Running } from './meseta.ts'
import { exchange, type RawAnswer } from './raw-http.ts'
import { assert, type Suite } from './suite.ts'
import { until } from './wait.ts'

export class TestGateway {
  readonly port: number
  readonly #process: Running

  constructor(process: Running, port: number) {
    this.#process = process
    this.port = port
  }

  /** Where it serves an agent, if it was started with `--agents`. */
  async portOf(agent: string): Promise<number> {
    const port = () =>
      new RegExp(`serving the agent ${agent} at [^"]*:(\\d+)`).exec(this.#process.stderr)?.[1]
    await until(() => port() !== undefined, { what: `the port of ${agent}` })
    return Number(port())
  }

  get(path: string, headers = {}): Promise<RawAnswer> {
    return exchange(this.port, `GET ${path}`, '', headers)
  }

  /** A call of the v1 API, in JSON. */
  call(document: object, path = '/api/v1', headers = {}): Promise<RawAnswer> {
    return exchange(this.port, `POST ${path}`, JSON.stringify(document), headers)
  }

  async stop(): Promise<void> {
    this.#process.child.kill('SIGTERM')
    assert.is((await this.#process.ended).code, 0)
  }
}

/** Resolves when it serves requests and knows the leader. */
export async function startGateway(
  cluster: TestCluster,
  args: string[] = [],
): Promise<TestGateway> {
  const log = ['--log-format', 'json']
  const process = new Running(['start', ...log, 'gateway', '--listen', '127.0.0.1:0', ...args], {
    MESETA_NATS_URL: cluster.natsUrl,
  })
  const serving = () => /serving http:\/\/127\.0\.0\.1:(\d+)/.exec(process.stderr)?.[1]
  await until(() => serving() !== undefined, { what: 'the gateway', timeoutMs: 60_000 })
  const gateway = new TestGateway(process, Number(serving()))
  const ready = async () => {
    if ((await gateway.get('/readyz')).status === 200) return true
    throw new Error(`it is not ready\n${process.stderr}\n${cluster.tails()}`)
  }
  await until(ready, { what: 'the gateway to know the leader', timeoutMs: 60_000 })
  return gateway
}

/** Starts a gateway before the suite's tests and stops it after them. */
export function gatewayFor(
  test: Suite,
  cluster: () => TestCluster,
  args: string[] = [],
): () => TestGateway {
  let gateway: TestGateway | undefined
  test.before(async () => {
    gateway = await startGateway(cluster(), args)
  })
  test.after(() => gateway?.stop())
  return () => {
    if (gateway === undefined)
      throw new Error('the gateway runs only during the tests of the suite')
    return gateway
  }
}
