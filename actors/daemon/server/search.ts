/** How a server looks for other generations of its cluster. docs/internals/servers.md has the rules. */
import type { Notice } from '../../../protocol/hosts/servers.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import { changeShared } from '../../../src/host/files/changes.ts'
import { exchangeNotices } from '../../../src/host/files/generations.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import type { Proven } from '../../../src/security/servers/generations.ts'
import {
  generationOf,
  namedBy,
  noticesOf,
  provenTo,
  withOldServers,
} from '../../../src/security/servers/generations.ts'
import type { Address } from '../../../src/security/servers/server.ts'
import { addressText, isSamePlace } from '../../../src/security/servers/server.ts'
import type { Draft, SharedAuthority } from '../../../src/security/servers/shared-authority.ts'
import { periodic } from '../periodic.ts'
import type { AuthorityCopy } from './copy.ts'

/** How often a server tries an old address until the server there has retired. */
const searchMs = 1000
/** How often it asks at the other addresses. */
const askMs = 5000

export class Search {
  readonly #daemon: Daemon
  readonly #copy: AuthorityCopy
  readonly #onSuccessor: (successor: Proven) => void
  /** By address: when to ask there again. */
  readonly #dueMs = new Map<string, number>()
  readonly #reported = new Set<number>()
  /** Addresses that old servers have named. The authority may not have them yet. */
  #named: readonly Address[] = []
  #signed: { readonly shared: SharedAuthority; readonly notices: readonly Notice[] } | undefined

  /** @param onSuccessor called when a later generation has proven itself */
  constructor(daemon: Daemon, copy: AuthorityCopy, onSuccessor: (successor: Proven) => void) {
    this.#daemon = daemon
    this.#copy = copy
    this.#onSuccessor = onSuccessor
  }

  /** Takes another server's notices, and returns this server's notices. */
  meet(notices: readonly Notice[]): readonly Notice[] {
    const { ports } = this.#daemon.host
    const { shared } = this.#copy
    for (const other of provenTo(shared, notices, ports)) {
      if (generationOf(other.list) > generationOf(shared)) this.#onSuccessor(other)
      else if (generationOf(other.list) < generationOf(shared)) this.#notePredecessor(other)
    }
    if (this.#signed?.shared !== shared)
      this.#signed = { shared, notices: noticesOf(shared, ports) }
    return this.#signed.notices
  }

  /** Asks at each address whose turn it is. */
  async ask(): Promise<void> {
    const { host } = this.#daemon
    const { clock } = host.ports
    const { servers, old_servers = [] } = this.#copy.shared
    // The server's own address may belong to a successor by now, and its agent may have found one.
    const present = [...servers, ...(host.list?.servers ?? [])]
    const askAt = async (place: Address) => {
      const key = addressText(place)
      if ((this.#dueMs.get(key) ?? 0) > clock.monotonic()) return
      this.#dueMs.set(key, Number.POSITIVE_INFINITY)
      const askedMs = clock.monotonic()
      const answer = await exchangeNotices(host, place, this.meet([]))
      const isSought =
        !present.some((each) => isSamePlace(each, place)) && this.#mayStillRun(answer)
      this.#dueMs.set(key, isSought ? 0 : askedMs + askMs)
      this.meet(answer ?? [])
    }
    await Promise.all([...present, ...old_servers, ...this.#named].map(askAt))
  }

  /** The actors that go on searching while the server runs. */
  children(): ChildSpec[] {
    const problems = new ProblemLog(this.#daemon.log, 'warn', 'looking for old servers: ')
    return [
      periodic('generations', searchMs, () => async () => {
        // The round does not wait, because a silent address must not delay the others.
        this.ask().catch(({ message }: Error) => problems.note(message))
        return searchMs
      }),
      periodic('old-servers', askMs, () => async () => {
        await this.#storeNamed()
        return askMs
      }),
    ]
  }

  /** An old server may crash before it has saved our notice. It has retired once it answers with one. */
  #mayStillRun(answer: readonly Notice[] | undefined): boolean {
    if (answer === undefined) return true
    const { shared } = this.#copy
    const [latest] = provenTo(shared, answer, this.#daemon.host.ports)
    return latest !== undefined && generationOf(latest.list) < generationOf(shared)
  }

  #notePredecessor(other: Proven): void {
    this.#named = withOldServers(this.#named, namedBy(other))
    if (this.#reported.has(generationOf(other.list))) return
    this.#reported.add(generationOf(other.list))
    const addresses = other.list.servers.map(addressText).join(', ')
    this.#daemon.log.write(
      'info',
      `met a server from before the restore, which retires. It knew servers at ${addresses}`,
    )
  }

  /** The search must outlive this server, and the old one that has named the addresses. */
  async #storeNamed(): Promise<void> {
    const { old_servers = [] } = this.#copy.shared
    if (withOldServers(old_servers, this.#named).length === old_servers.length) return
    const addNamed = (draft: Draft) => {
      draft.old_servers = withOldServers(draft.old_servers, this.#named)
    }
    // Without a majority, the next round tries again.
    await changeShared(this.#daemon.host, addNamed, () => {}).catch(() => {})
  }
}
