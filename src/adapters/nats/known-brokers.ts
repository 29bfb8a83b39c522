/**
 * Lets a login follow the servers of `meseta init`. It remembers the brokers that they announce and
 * their generation in a file, so that the next process with this login finds them too.
 */
import { createHash } from 'node:crypto'
import { promises as fs, readFileSync, type Stats } from 'node:fs'
import { isIPv6 } from 'node:net'
import { basename, dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { brokersFileBeside } from '../../../protocol/access/task-logins.ts'
import { generationOfBroker } from '../../../protocol/hosts/broker-names.ts'
import { type ServerList, serverPaths } from '../../../protocol/hosts/servers.ts'
import { attempt } from '../../base/attempt.ts'
import { inOrder } from '../../base/in-order.ts'
import { addressProblem, hostAndPortOf, splitAddresses } from './address.ts'
import type { Greeting } from './nats-socket.ts'

/** The content of the file. Brokers are `host:port`. */
interface Known {
  /** Digest of the authority's certificate. A login of another cluster starts afresh. */
  readonly authority: string
  readonly generation: number
  /** The addresses in the settings. Once the user changes them, the brokers below do not count. */
  readonly given: readonly string[]
  /** Those that were up when last announced. */
  readonly present: readonly string[]
  /** The others. They may only be down for a while. */
  readonly absent: readonly string[]
}

const absentMax = 6
const answerTimeoutMs = 3000
/** A disk that hangs holds up a connection for no longer than this. */
const writeTimeoutMs = 1000
/** Of a server's broker, unless `--port` has moved it. */
const usualPort = ':4323'

/** The connections of a process share their files. */
const inTurn = inOrder()

export class KnownBrokers {
  readonly #credentialsFile: string
  readonly #files: readonly string[]
  readonly #certificates: () => string
  readonly #given: readonly string[]
  #known: Known | undefined

  /** @param certificates of the login's authority, which new keys replace */
  constructor(credentialsFile: string, given: readonly string[], certificates: () => string) {
    const beside = `${credentialsFile.replace(/\.creds$/, '')}.servers.json`
    // A unit of systemd or a person may read a login in /etc, but not write there.
    const state = stateDirectory()
    this.#credentialsFile = credentialsFile
    this.#files = state ? [beside, join(state, basename(beside))] : [beside]
    this.#certificates = certificates
    this.#given = spelled(given).sort()
    this.#known = this.#files
      .flatMap((file) => read(file) ?? [])
      .filter((each) => each.authority === this.#authority)
      .sort((a, b) => a.generation - b.generation)
      .at(-1)
  }

  /** All that are worth a try, the most likely first. */
  get addresses(): string[] {
    const { present = [], absent = [] } = this.#followed ?? {}
    return [...new Set([present, absent, this.#given].flatMap(shuffled))]
  }

  /** Those that the servers have named, the most likely first. Empty unless it follows them. */
  get learned(): string[] {
    const { present = [], absent = [] } = this.#followed ?? {}
    return [...present, ...absent]
  }

  /** @throws Error FORMER_GENERATION */
  admit({ server_name }: Greeting): void {
    if ((generationOfBroker(server_name) ?? 0) >= this.#generation) return
    const message = `a restore from a backup has replaced it, according to ${this.#files.find(read)}`
    throw Object.assign(new Error(message), { code: 'FORMER_GENERATION' })
  }

  /** Takes note of what the connected broker announces. */
  async learn({ server_name, host, port, connect_urls = [] }: Greeting): Promise<void> {
    const generation = generationOfBroker(server_name)
    if (generation === undefined) return
    const own = spelled([brokerAt(host, port)])
    const announced = [...own, ...spelled(connect_urls)]
    // A client behind a tunnel or a balancer may not reach the brokers in any other way.
    if (!this.#followed && !announced.some((each) => this.#given.includes(each))) return
    // A greeting comes before TLS, so it is too weak a reason to give up a generation for good.
    if (generation > this.#generation) await this.#ask(own)
    if (generation >= this.#generation) await this.#note(announced, this.#generation)
  }

  /**
   * Asks the servers where the brokers are, for when none answers. An old server knows its
   * successors, and in a task so does its agent. Resolves with whether there is something new to try.
   */
  async search(): Promise<boolean> {
    const before = this.addresses
    const own = this.#followed ? before : before.filter((each) => each.endsWith(usualPort))
    await this.#ask([...new Set([...own, ...brokersOfAgent()])])
    return this.addresses.some((each) => !before.includes(each))
  }

  async #ask(brokers: readonly string[]): Promise<void> {
    const ask = async (broker: string) => {
      const { generation = 0, servers } = await listAt(broker, this.#certificates())
      const listed = servers.map(({ address, port }) => brokerAt(address, port + 1))
      if (generation >= this.#generation) await this.#note(spelled(listed), generation)
    }
    await Promise.allSettled(brokers.map(ask))
  }

  async #note(brokers: readonly string[], generation: number): Promise<void> {
    const present = [...new Set(brokers)].sort()
    const before = this.#followed
    const isSame = before?.generation === generation
    if (isSame && before.present.join() === present.join()) return
    const others = isSame ? [...before.present, ...before.absent] : []
    const absent = others.filter((each) => !present.includes(each)).slice(0, absentMax)
    this.#known = { authority: this.#authority, generation, given: this.#given, present, absent }
    const known = this.#known
    const stored = inTurn(() => this.#store(known))
    await Promise.race([stored, pause(writeTimeoutMs, undefined, { ref: false })])
  }

  /** If no file can be written, this process still follows the servers. */
  async #store(known: Known): Promise<void> {
    const [beside = '', inState] = this.#files
    // All who use the login must read it, also if root has written it.
    const isWritten = await write(beside, known, { like: await statOf(this.#credentialsFile) })
    if (inState !== undefined && (!isWritten || (await statOf(inState)) !== undefined))
      await write(inState, known, { makesDirectory: true })
  }

  get #authority(): string {
    return createHash('sha256').update(this.#certificates()).digest('base64url')
  }

  get #generation(): number {
    return this.#known?.authority === this.#authority ? this.#known.generation : 0
  }

  get #followed(): Known | undefined {
    return this.#known?.given.join() === this.#given.join() ? this.#known : undefined
  }
}

function stateDirectory(
  { STATE_DIRECTORY, XDG_STATE_HOME, HOME } = process.env,
): string | undefined {
  const ofUser = XDG_STATE_HOME || (HOME && join(HOME, '.local', 'state'))
  return STATE_DIRECTORY?.split(':')[0] || (ofUser && join(ofUser, 'meseta', 'logins'))
}

/** Empty outside a task. */
function brokersOfAgent({ MESETA_COMMAND } = process.env): string[] {
  const listed =
    MESETA_COMMAND && attempt(() => readFileSync(brokersFileBeside(MESETA_COMMAND), 'utf8'))
  return spelled(splitAddresses(listed || ''))
}

function brokerAt(host: string, port: number): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`
}

function spelled(addresses: readonly string[]): string[] {
  return addresses.filter((each) => addressProblem(each) === undefined).map(hostAndPortOf)
}

/** A server listens on the port before its broker's port. */
async function listAt(broker: string, ca: string): Promise<ServerList> {
  const { get } = await import('node:https')
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(broker) ?? []
  const request = {
    host,
    port: Number(port) - 1,
    path: serverPaths.servers,
    ca,
    agent: false,
    // The authority certifies only servers.
    checkServerIdentity: () => undefined,
    signal: AbortSignal.timeout(answerTimeoutMs),
  }
  return new Promise((resolve, reject) => {
    get(request, (response) => resolve(json(response) as Promise<ServerList>)).on('error', reject)
  })
}

function read(file: string): Known | undefined {
  const known = attempt((): Known => JSON.parse(readFileSync(file, 'utf8')))
  return [known?.given, known?.present, known?.absent].every(Array.isArray) ? known : undefined
}

function statOf(path: string): Promise<Stats | undefined> {
  return fs.stat(path).catch(() => undefined)
}

/**
 * Replaces the file whole, and returns whether it has. Nodes call it when a server fails, so it must not block.
 * @param like a file whose owner and mode it gets
 */
async function write(
  file: string,
  known: Known,
  {
    makesDirectory = false,
    like,
  }: { readonly makesDirectory?: boolean; readonly like?: Stats | undefined },
): Promise<boolean> {
  // Several commands may write at once.
  const own = `${file}.${process.pid}`
  try {
    if (makesDirectory) await fs.mkdir(dirname(file), { recursive: true, mode: 0o700 })
    await fs.rm(own, { force: true })
    await using handle = await fs.open(own, 'wx', 0o600)
    await handle.writeFile(`${JSON.stringify(known, undefined, 2)}\n`)
    if (like !== undefined) {
      // Only root may give files away.
      await handle.chown(like.uid, like.gid).catch(() => undefined)
      await handle.chmod(like.mode)
    }
    await handle.sync()
    await fs.rename(own, file)
    await using directory = await fs.open(dirname(file))
    // Some shared folders cannot sync a directory.
    await directory.sync().catch(() => undefined)
    return true
  } catch {
    await fs.rm(own, { force: true }).catch(() => undefined)
    return false
  }
}

/** Spreads the clients over the brokers. */
function shuffled(brokers: readonly string[]): string[] {
  return brokers
    .map((broker) => ({ broker, rank: Math.random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ broker }) => broker)
}
