/**
 * The form of the table of ports. Each route of a port gets each credential on each kind of
 * connection, unless the port says why that case does not exist.
 */
import { until } from '../wait.ts'
import type { Cluster } from './cluster.ts'

/** `expired` and `revoked` have worked before. `right` is the control, and comes last. */
export const credentials = ['none', 'wrong', 'expired', 'revoked', 'right'] as const
export type Credential = (typeof credentials)[number]

/** `kept` has carried a request before, and `resumed` continues an earlier TLS session. */
export const connections = ['new', 'kept', 'resumed'] as const
export type Connection = (typeof connections)[number]

/** `admitted`, `refused`, or what happened instead. */
export type Outcome = string
export type Attempt = (
  route: string,
  credential: Credential,
  connection: Connection,
) => Promise<Outcome>

export interface Port<Of = Cluster> {
  readonly name: string
  /** Its listening sockets, as `tcp 127.0.0.1:5050`, `udp ...` or `unix PATH`. */
  readonly sockets: readonly RegExp[]
  /** `free` routes admit everyone. */
  readonly routes: Readonly<Record<string, 'free' | 'guarded'>>
  /** Why a case is not tried, by its credential, its connection, or both. */
  readonly without?: Partial<
    Record<Credential | Connection | `${Credential} ${Connection}`, string>
  >
  prepare(cluster: Of): Promise<Attempt>
}

/** Tries all cases of a port. Returns a line for each wrong outcome. */
export async function wrongOutcomes<Of>(port: Port<Of>, cluster: Of): Promise<string[]> {
  const { without = {} } = port
  const attempt = await port.prepare(cluster)
  const cases = connections.flatMap((connection) =>
    credentials
      .filter((each) => !(without[each] ?? without[connection] ?? without[`${each} ${connection}`]))
      .map((credential) => [credential, connection] as const),
  )
  const wrong: string[] = []
  for (const [route, access] of Object.entries(port.routes)) {
    for (const [credential, connection] of cases) {
      const right = access === 'free' || credential === 'right' ? 'admitted' : 'refused'
      const outcome = await attempt(route, credential, connection).catch(String)
      if (outcome !== right)
        wrong.push(`${route}: ${credential}, ${connection}: ${outcome}, not ${right}`)
    }
  }
  return wrong
}

/**
 * Makes a credential that ends soon, uses it, and waits for its end. On a busy machine it may end
 * before its use, so the next one lives longer.
 * @param issueAndUse rejects if the credential did not work
 * @param meanwhile runs repeatedly until the end
 */
export async function afterExpiry<T>(
  issueAndUse: (seconds: number) => Promise<T>,
  meanwhile: (made: T) => unknown = () => {},
): Promise<T> {
  for (let seconds = 3; ; seconds *= 2) {
    const made = await issueAndUse(seconds).catch((error: unknown) => {
      if (seconds > 40) throw error
      return undefined
    })
    if (made === undefined) continue
    const endMs = Date.now() + (seconds + 1) * 1000
    const hasEnded = async () => {
      await meanwhile(made)
      return Date.now() > endMs
    }
    await until(hasEnded, { what: 'a credential to expire', timeoutMs: 120_000, intervalMs: 500 })
    return made
  }
}
