/** The cluster that is upgraded, its work, and what must stay true of both. */
import { join } from 'node:path'
import type { Finding } from '../../src/host/doctor/finding.ts'
import { Cluster } from '../bad-year/cluster.ts'
import { Guestbook, soon } from '../guestbook/application.ts'
import type { Host, Hosts } from '../support/hosts/index.ts'
import { assert } from '../support/suite.ts'
import { keepSdks, startInJavaScript } from './frameworks.ts'
import { addTeams, as, issueLogins, type Person } from './logins.ts'
import { checkNoRequestHasFailed, checkNothingIsLost, progress } from './records.ts'
import { install } from './steps.ts'

const settings = `
[agent]
resources = "cpus:8;mem:8192;disk:3000"
`

/** Each person's file in `work/`. */
export const files = { ann: 'shop.toml', bob: 'lab.toml', admin: 'admin.toml' } as const
export const people = Object.keys(files) as Person[]

export class Site {
  readonly cluster: Cluster
  readonly guestbook: Guestbook
  /** A server that also has the proxy, the guestbook's clients, the files and the logins. */
  readonly desk: Host
  readonly #known = new Set<string>()

  private constructor(cluster: Cluster, guestbook: Guestbook) {
    this.cluster = cluster
    this.guestbook = guestbook
    this.desk = cluster.servers[0]!
  }

  /**
   * Three servers, and the agents h4 and h5.
   * @param release a checkout of the release, for its example
   */
  static async create(hosts: Hosts, release: string, debianPackage: string): Promise<Site> {
    const all = await hosts.add(5, { empty: true })
    const guestbook = await Guestbook.install(all, join(release, 'examples', 'guestbook'))
    await Promise.all(all.map((host) => install(host, debianPackage).then(() => keepSdks(host))))
    const cluster = new Cluster(hosts, settings)
    await cluster.form(3, all)
    return new Site(cluster, guestbook)
  }

  async startWork(): Promise<void> {
    await this.desk.copy(join(import.meta.dirname, 'work'), '/root')
    await this.guestbook.run('meseta apply -f compose.yaml')
    await addTeams(this.desk)
    await issueLogins(this.desk, 'edge')
    await this.desk.run(as('ann', 'secret set password'), 'sesame')
    for (const person of people) await this.run(person, `apply -f ${files[person]}`)
    await startInJavaScript(this.desk)
    await this.guestbook.atRest()
    await progress(this.cluster.agents)
    assert.equal(await this.guestbook.entries(), [])
    this.guestbook.startLoad(2, 400)
  }

  /** Runs `meseta` as that person. */
  run(person: Person, line: string): Promise<string> {
    return this.desk.run(as(person, line))
  }

  async doctor(host = this.desk): Promise<Finding[]> {
    return JSON.parse((await host.try('meseta doctor -o json')).stdout)
  }

  /** The services and frameworks' workers that have started a task since the last call. */
  async newTasks(): Promise<string[]> {
    const ids = (await this.cluster.meseta('task ls -o name')).trim().split('\n')
    assert.is(ids.filter((id) => id.startsWith('worker-')).length, 2, 'both workers run')
    const started = ids.filter((id) => !/^(lab~tick|short)-/.test(id) && !this.#known.has(id))
    for (const id of started) this.#known.add(id)
    return started.map((id) => id.replace(/-\d+-\w+$|(?<=^worker)-.*/, '').replace('~', '/')).sort()
  }

  /** Waits until all hosts are back and all programs go on. Nothing may be lost or restarted. */
  async checkWork(): Promise<void> {
    await soon('all members', () => this.cluster.checkMembers().then(() => true))
    checkNothingIsLost(await progress(this.cluster.agents))
    await this.guestbook.atRest()
    assert.equal(await this.newTasks(), [], 'no task restarts')
  }

  async checkRequests(): Promise<void> {
    checkNoRequestHasFailed(await progress(this.cluster.agents))
    await this.guestbook.answersWith('an answer', () => true)
  }

  /** Ann has her rights, and Bob has none beyond his team. */
  async checkRights(): Promise<void> {
    await this.run('ann', 'service info ledger')
    for (const line of ['job run --user root escape -- true', 'service scale shop/ledger 0'])
      assert.match((await this.desk.try(as('bob', line))).stderr, /DENIED|NOT_FOUND/)
  }
}
