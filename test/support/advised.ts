/** An operator on a test host, who reads the problems of a cluster and types the commands in their advice. */
import type { Problem } from '../../src/health/index.ts'
import type { Host, Started } from './hosts/index.ts'
import { until } from './wait.ts'

export const patiently = { timeoutMs: 300_000, intervalMs: 1000 }

/** The one command in double quotes that has this text. */
export function commandIn({ next }: Pick<Problem, 'next'>, text: string): string {
  const found = [...next.matchAll(/"([^"]*)"/g)].find(([, command]) => command?.includes(text))
  if (found === undefined) throw new Error(`no "${text}" in the advice: ${next}`)
  return found[1]!
}

export class Advised {
  readonly #host: Host
  readonly #meseta: string
  #watching: Started | undefined

  /** @param meseta the command as it finds the cluster on that host */
  constructor(host: Host, meseta: string) {
    this.#host = host
    this.#meseta = meseta
  }

  /** The problems and notices that `status` prints next. One process watches, because each start is costly. */
  status = async (): Promise<readonly Problem[]> => {
    if (this.#watching?.child.exitCode !== null)
      this.#watching = this.#host.start(
        `${this.#meseta} status --watch --interval-ms 4000 -o json --request-timeout-ms 10000`,
      )
    const watching = this.#watching
    watching.stdout = ''
    const printed = () => /^\{$[\s\S]*?^\}$/m.exec(watching.stdout)?.[0]
    const isOver = () => printed() ?? watching.child.exitCode !== null
    await until(isOver, { what: 'a status', ...patiently, intervalMs: 100 })
    if (printed() === undefined) throw new Error(watching.stderr)
    return JSON.parse(printed()!).health
  }

  /** The same from `doctor`, which also works without a leader. */
  doctor = async (): Promise<readonly Problem[]> => {
    const { stdout } = await this.#host.try(
      `${this.#meseta} doctor -o json --request-timeout-ms 10000`,
    )
    const findings: Array<Problem & { what: string }> = JSON.parse(stdout)
    return findings.filter(({ code }) => code).map((each) => ({ ...each, cause: each.what }))
  }

  /** The alerts of the overview page, for a login with this token. */
  async overview(token: string): Promise<Array<{ text: string; next?: string }>> {
    const page = this.#host.start([
      ...['curl', '-sSN', '-H', `Authorization: Bearer ${token}`],
      'http://127.0.0.1:5050/ui/live?at=/',
    ])
    try {
      const isOver = () => page.stdout.includes('\n\n') || page.child.exitCode !== null
      await until(isOver, { what: 'the overview', ...patiently, intervalMs: 100 })
      const [first = ''] = page.stdout.split('\n\n')
      return [...first.matchAll(/"text":("(?:[^"\\]|\\.)*"),"next":("(?:[^"\\]|\\.)*")/g)].map(
        ([, text = '', next = '']) => ({ text: JSON.parse(text), next: JSON.parse(next) }),
      )
    } finally {
      if (page.child.exitCode === null) page.kill()
    }
  }
}
