/** One of each kind of Meseta's own clients. They run while the network is cut, and none is ever restarted. */
import { createInterface } from 'node:readline'
import type { Host, Started } from '../support/hosts/host.ts'
import { until } from '../support/wait.ts'
import { longestGap } from './audit.ts'
import type { Cluster } from './cluster.ts'
import type { People } from './people.ts'

export const programKinds = ['framework', 'entity', 'watch', 'command', 'web UI'] as const
export type ProgramKind = (typeof programKinds)[number]

const folder = '/opt/meseta/test/bad-year'
const till = `
[service.till]
module = "${folder}/till.mjs"
count = 3
mem = "384MB"
storage = "100MB"
state_replicas = 3
place = { max_per = { host = 1 } }
update = { healthy_after = "1s" }
`

/** A page counts if it has a leader and the services, and does not call itself outdated. It may be cached, so a call goes first. */
const browse = (token: string) => `
get() { curl -fsN -m 3 -H 'Authorization: Bearer ${token}' "http://127.0.0.1:5050$1"; }
while sleep 1; do
  get /v2/apps >/dev/null && head -n 1 < <(get '/ui/live?at=/services') |
    grep '"leader"' | grep -v '"staleAt"' | grep -q 'shop/till' && echo 'web UI'
done`

export class Programs {
  /** When each success was seen, by `performance.now()`. Each server has a web UI of its own. */
  readonly #series: Array<{ kind: ProgramKind; host: Host; successes: number[] }> = []
  readonly #started: Started[] = []
  readonly #cluster: Cluster
  readonly #people: People
  readonly #client: Host

  constructor(cluster: Cluster, people: People, client: Host) {
    this.#cluster = cluster
    this.#people = people
    this.#client = client
  }

  async start(): Promise<void> {
    await this.#client.write('/root/till.toml', till)
    await this.#people.meseta('ann', 'service update till.toml')
    const asAnn = 'export MESETA_CONFIG=/root/ann/config.toml;'
    const program = `/opt/node ${folder}/programs.mjs`
    const client = this.#client
    this.#run(client, ['entity', 'watch'], `${asAnn} exec ${program} entities`)
    this.#run(
      client,
      ['framework'],
      `${asAnn} exec meseta framework run probe -- ${program} framework`,
    )
    const list = 'meseta service ls >/dev/null 2>&1 && echo command'
    this.#run(client, ['command'], `${asAnn} while sleep 1; do ${list}; done`)
    const token = (await this.#cluster.meseta('security token olga --operator')).trim()
    for (const server of this.#cluster.servers) this.#run(server, ['web UI'], browse(token))
  }

  async stop(): Promise<void> {
    for (const started of this.#started) started.kill()
    await Promise.all(this.#started.map(({ ended }) => ended))
    await this.#people.meseta('ann', 'framework teardown probe --yes')
    await this.#people.meseta('ann', 'service rm till --yes')
    // Backups include the data of a removed service, and would fail once one of its hosts is lost.
    const wipe = () => this.#cluster.meseta('service wipe shop/till --yes')
    await until(() => wipe().then(() => true), { what: 'the wipe', timeoutMs: 120_000 })
  }

  /** Returns a function that throws until each has had a success since this call. */
  worksAgain(): () => true {
    const since = performance.now()
    return () => {
      const silent = this.#series.find(({ successes }) => (successes.at(-1) ?? 0) < since)
      if (silent === undefined) return true
      const errors = this.#started.map(({ stderr }) => stderr.slice(-2000)).join('')
      throw new Error(`${silent.kind} on ${silent.host.name} has no success\n${errors}`)
    }
  }

  /** The longest pause of a kind in seconds, apart from the web UI of a server that reaches no majority. */
  pause(kind: ProgramKind, from: number, to: number, isolated?: Host): number {
    const all = this.#series.filter((each) => each.kind === kind && each.host !== isolated)
    return Math.max(...all.map(({ successes }) => longestGap(successes, from, to))) / 1000
  }

  #run(host: Host, kinds: readonly ProgramKind[], line: string): void {
    const started = host.start(line)
    const series = kinds.map((kind) => ({ kind, host, successes: [] as number[] }))
    this.#started.push(started)
    this.#series.push(...series)
    createInterface(started.child.stdout).on('line', (said) =>
      series.find(({ kind }) => kind === said)?.successes.push(performance.now()),
    )
  }
}
