export interface BrokerSource {
  readonly name: string
  /** What `get` verifies the program by. */
  readonly proof: string
  /** Puts the program into an empty folder, and resolves with its path. */
  get(folder: string): Promise<string>
}

/** The path of the nats-server in the user's cache, if there is one. */
export function cachedBroker(): string | undefined

/** Tries the sources in order, and resolves with the path in the cache. Rejects with the problem of each source. */
export function downloadBroker(
  say: (line: string) => void,
  sources?: readonly BrokerSource[],
): Promise<string>

/** @param releases the URL of a folder for each version */
export function fromRelease(releases: string): BrokerSource

export const fromGo: BrokerSource
