/**
 * Counts the brokers that each broker reaches. A broker announces addresses, not brokers: its own first, and then those
 * of the brokers to which it has a route. One that listens on all interfaces announces each address of its host, such as
 * those of a VPN or of Docker's bridge. So the census finds out which addresses belong to one broker.
 */

/** The fields of a broker's INFO that tell who it is, and whom it reaches. */
export interface Announcement {
  readonly server_id: string
  /** The address on which it listens, or the one that it is told to advertise. */
  readonly host: string
  readonly connect_urls?: readonly string[] | undefined
}

const allInterfaces = ['0.0.0.0', '::']

export class BrokerCensus {
  readonly #brokers: ReadonlyMap<string, Announcement>
  /** A name of its broker, for each address whose broker is known. */
  readonly #owners = new Map<string, string>()

  /**
   * @param own the broker in use
   * @param visited the broker that has answered at each address
   * @param siblings addresses that came or went with one route, and so belong to one broker
   */
  constructor(
    own: Announcement,
    visited: ReadonlyMap<string, Announcement>,
    siblings: Iterable<readonly string[]>,
  ) {
    this.#brokers = new Map([...visited.values(), own].map((each) => [each.server_id, each]))
    for (const [address, { server_id }] of visited) this.#owners.set(address, server_id)
    for (const { server_id, connect_urls = [] } of this.#brokers.values())
      this.#assign(connect_urls.slice(0, 1), server_id)
    for (const addresses of siblings) {
      const [owner = addresses.join()] = addresses.flatMap((each) => this.#owners.get(each) ?? [])
      this.#assign(addresses, owner)
    }
  }

  /** The number of brokers that it has heard of. */
  get size(): number {
    const reached = [...this.#brokers.values()].flatMap((each) => [...this.#reachedBy(each)])
    return new Set([...this.#owners.values(), ...reached]).size
  }

  /** The number of brokers that this one reaches, including itself. */
  reachOf(broker: Announcement): number {
    return this.#reachedBy(broker).size
  }

  #assign(addresses: readonly string[], owner: string): void {
    for (const address of addresses)
      if (!this.#owners.has(address)) this.#owners.set(address, owner)
  }

  #reachedBy(broker: Announcement): Set<string> {
    // Many hosts have the same address on a bridge, so a route counts only if both ends announce it.
    const reached = [broker.server_id, ...this.#announcedBy(broker)].filter((id) => {
      const other = this.#brokers.get(id)
      if (other === undefined || id === broker.server_id) return true
      return this.#announcedBy(other).includes(broker.server_id)
    })
    const haveOneAddress = reached.every(
      (id) => !allInterfaces.includes(this.#brokers.get(id)?.host ?? ''),
    )
    // An unknown address is a further broker only if it cannot belong to one of these.
    const unknown = broker.connect_urls?.filter((each) => !this.#owners.has(each)) ?? []
    return new Set([...reached, ...(haveOneAddress ? unknown : [])])
  }

  #announcedBy({ connect_urls = [] }: Announcement): string[] {
    return connect_urls.flatMap((address) => this.#owners.get(address) ?? [])
  }
}
