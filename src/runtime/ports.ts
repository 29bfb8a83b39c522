/**
 * Ports: everything that can make two runs of a node differ. A node gets its ports at start, and
 * has no other access to the outside. Each port has an in-memory twin that passes the same contract
 * suite (`test/support/contracts/`), which makes deterministic simulation possible.
 *
 * Imports only types, so that any implementation may import it.
 */
import type { Http } from './http-port.ts'
import type { Processes } from './process-port.ts'
import type { Tracer } from './tracer-port.ts'

export * from './http-port.ts'
export * from './process-port.ts'
export * from './tracer-port.ts'

/** Time. `now` may jump, `monotonic` never does. Both are in milliseconds, possibly fractional. */
export interface Clock {
  /** Wall clock, milliseconds since the Unix epoch. Only for people and documents. */
  now(): number
  /** Milliseconds since some fixed time; never goes back. All deadlines use it. */
  monotonic(): number
  /** Calls `run` once, after at least `delayMs`. */
  setTimeout(run: () => void, delayMs: number, options?: ClockTimerOptions): TimerHandle
  clearTimeout(handle: TimerHandle): void
  /** Calls `run` soon, but after the current turn and after pending input. */
  defer(run: () => void): void
  /** Only a test's clock has it, if it skips the time in which nothing but upkeep would happen. */
  readonly skipping?: {
    /** A skip may come soon. An actor that polls for a deadline must set an ordinary timer for it. */
    readonly isPlanned: boolean
    /** The sum of all skips. */
    readonly totalMs: number
  }
}

export interface TimerOptions {
  /** The timer repeats a check or a heartbeat that changes nothing while all is idle. A test may leave out rounds. */
  readonly upkeep?: boolean
}

export interface ClockTimerOptions extends TimerOptions {
  /**
   * A hint that the timer will probably be cleared within milliseconds. It fires at the same time, but
   * `run` cannot rely on the caller's `AsyncLocalStorage`.
   */
  readonly shortLived?: boolean
}

/** The result of `Clock.setTimeout`. Opaque: each clock knows only its own. */
export type TimerHandle = unknown

/** Randomness. Cryptographic in production, a named stream of the seed in simulation. */
export interface Random {
  /** Uniform in [0, 1). */
  next(): number
  /** Uniform integer in [0, bound). `bound` is a positive safe integer. */
  int(bound: number): number
  bytes(length: number): Uint8Array
  /** Random (version 4) UUID, 36 characters. */
  uuid(): string
}

/** One message as a subscriber gets it. `data` may be a view into a larger frame: copy to keep. */
export interface Delivery {
  readonly subject: string
  readonly data: Uint8Array
  /** Subject for an answer, if the sender wants one. */
  readonly reply?: string | undefined
  /**
   * The sender's login, if it belongs to another account of the broker, which then reports it.
   * Nodes share an account, so they have no name here.
   */
  readonly caller?: string | undefined
  /** The tags in the token of that login. */
  readonly callerTags?: readonly string[] | undefined
  /**
   * Set on the broker's notice that nobody listened on the subject of the request; `data` is then
   * empty.
   */
  readonly noResponders: boolean
}

export interface Subscription {
  /** Ends the subscription at once; nothing is delivered afterwards. Idempotent. */
  close(): void
}

/**
 * Events of a connection. `lost`: messages may have been lost without any other notice (slow
 * consumer, or a broker that refuses the login for a while). `denied`: the broker refused a
 * publication or subscription for lack of permission. A refused subscription is retried until the
 * broker accepts it, and reported once. `closed` without a request is final, because a connection
 * that can recover does not close.
 */
export type ConnectionStatus =
  | { readonly type: 'disconnected' }
  | { readonly type: 'reconnected' }
  | {
      readonly type: 'lost'
      readonly reason: string
      /** The broker has sent an error on an open connection, or has refused a new one. */
      readonly broker?: 'complained' | 'refused'
    }
  | {
      readonly type: 'denied'
      readonly operation: 'publish' | 'subscribe'
      readonly subject: string
    }
  | { readonly type: 'closed'; readonly error?: Error | undefined }

/**
 * A connection to the broker. Delivery is at most once: messages published while the broker is away
 * may be lost. Messages of one publisher on one subject stay in order, except across a reconnect.
 */
export interface Connection {
  /** Maximum size of a payload for this broker, bytes. */
  readonly maxPayload: number
  readonly connected: boolean
  /**
   * Publishes a buffer, which the caller must not use afterwards. With `reply`, answers and the
   * broker's "no responders" go to subscribers of that subject.
   * @throws TransportError `PAYLOAD_TOO_LARGE`, `SUBJECT_INVALID`, `CONNECTION_CLOSED`
   */
  publish(subject: string, data: Uint8Array, reply?: string): void
  /**
   * Subscribes. `subject` may contain the wildcards `*` and `>`. With `queue`, one member of the
   * group gets each message. A handler that throws is reported as status `lost`.
   * @throws TransportError `SUBJECT_INVALID`, `CONNECTION_CLOSED`
   */
  subscribe(subject: string, handler: (delivery: Delivery) => void, queue?: string): Subscription
  /**
   * Resolves when the broker has accepted or refused everything published and subscribed so far.
   */
  flush(): Promise<void>
  onStatus(listener: (status: ConnectionStatus) => void): void
  /**
   * Number of published bytes that are not yet handed to the operating system (or the simulated
   * wire).
   */
  pendingBytes(): number
  /**
   * For a client that only asks: it keeps a broker that has lost routes to others while `isAnswered` resolves with
   * true. That function gets the time since the loss, ms. It is called again at once, so true must take a while.
   */
  stayWhile?(isAnswered: (periodMs: number) => Promise<boolean>): void
  /** When this side's login and certificates end. */
  expiries?(): readonly Expiry[]
  /** When the brokers' certificates end. Asks each broker, because it may have got a new one. */
  brokerExpiries?(): Promise<readonly Expiry[]>
  /** Sends what it can within a second, and closes. Idempotent. */
  close(): Promise<void>
}

/** The end of something that a connection needs. */
export interface Expiry {
  readonly kind: 'login' | 'client_certificate' | 'authority' | 'broker_certificate'
  /** Its file, or the broker's address. */
  readonly name: string
  /** Since the Unix epoch. */
  readonly endMs: number
}

export interface ConnectOptions {
  /** Shown in the broker's connection list. */
  readonly name: string
  /** Replaces the transport's login. It returns the content of a credentials file, at each login. */
  readonly credentials?: () => Uint8Array
}

/** A broker to connect to. Each call of `connect` opens a new connection. */
export interface Transport {
  connect(options: ConnectOptions): Promise<Connection>
}

export type TransportErrorCode =
  | 'PAYLOAD_TOO_LARGE'
  | 'SUBJECT_INVALID'
  | 'CONNECTION_CLOSED'
  | 'CONNECT_FAILED'
  /** The broker refused for lack of permission. The message names the operation and the subject. */
  | 'DENIED'

export class TransportError extends Error {
  readonly code: TransportErrorCode
  constructor(code: TransportErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'TransportError'
    this.code = code
  }
}

/** The result of `Disk.stat`. Sizes in bytes, times in milliseconds since the Unix epoch. */
export interface FileStat {
  readonly kind: 'file' | 'directory' | 'symlink' | 'other'
  readonly size: number
  /** The space that it takes on the disk, which is less than the size of a sparse file. */
  readonly allocated?: number
  readonly mtimeMs: number
  /** Time of the last change of any kind, which no program can set. */
  readonly ctimeMs?: number
  /** Type and permission bits, as in stat(2). */
  readonly mode: number
  /** Names that lead to it. */
  readonly links: number
  /** Numbers of the owner and the group. */
  readonly uid: number
  readonly gid: number
  /** Of a device file: its major and minor number, as in stat(2). */
  readonly rdev?: number
}

/**
 * An open file. Writes go to the end (`append`) or to a position. They are durable only after
 * `sync`.
 */
export interface FileHandle {
  read(position: number, length: number): Promise<Uint8Array>
  write(position: number, data: Uint8Array): Promise<void>
  append(data: Uint8Array): Promise<void>
  truncate(size: number): Promise<void>
  size(): Promise<number>
  /** fsync: content and size are durable when it resolves. After a failure the process must end. */
  sync(): Promise<void>
  close(): Promise<void>
}

/**
 * Files. Paths are absolute. Directory entries (create, rename, unlink) are durable only after
 * `syncDirectory`. Errors are `DiskError`s.
 */
export interface Disk {
  open(path: string, mode: 'read' | 'write' | 'append'): Promise<FileHandle>
  readFile(path: string): Promise<Uint8Array>
  /**
   * Replaces the content. NOT durable and not atomic: use a `Store` if it must be both.
   * @param mode permissions of the file, whatever the umask
   */
  writeFile(path: string, data: Uint8Array, mode?: number): Promise<void>
  rename(from: string, to: string): Promise<void>
  unlink(path: string): Promise<void>
  /** Names in a directory, sorted. */
  list(path: string): Promise<string[]>
  /**
   * Creates the directory and its parents. Does nothing if it exists.
   * @param mode permissions of the new directories, whatever the umask; default: those that the
   * process gives to new directories
   */
  makeDirectory(path: string, mode?: number): Promise<void>
  /** Removes a file or a whole tree. Does nothing if it does not exist. */
  removeTree(path: string): Promise<void>
  symlink(target: string, path: string): Promise<void>
  readlink(path: string): Promise<string>
  /** Changes the owner of a file or directory. Follows symbolic links; needs root. */
  giveTo(path: string, user: { readonly uid: number; readonly gid: number }): Promise<void>
  /** Changes the permissions. Follows symbolic links. Absent if the disk enforces none. */
  setMode?(path: string, mode: number): Promise<void>
  /**
   * Opens a regular file for reading, in a tree that another user may be changing. NOT_FOUND if a
   * link leads it out of `directory`. Absent if the disk has no other users.
   */
  openBelow?(directory: string, path: string): Promise<FileHandle>
  /** The same for a directory, or for `directory` itself. `work` gets a path that stays with it. */
  inDirectoryBelow?<T>(
    directory: string,
    path: string,
    work: (held: string) => Promise<T>,
  ): Promise<T>
  /**
   * Drops all but the end of a process' output, also while it runs, and marks the file as cut
   * (output-rotation.ts). Follows no link out of `directory`. Absent if the disk has no other users.
   */
  cutOutput?(directory: string, path: string, keptBytes: number): Promise<void>
  stat(path: string): Promise<FileStat | undefined>
  syncDirectory(path: string): Promise<void>
  /** Sizes of the file system that contains `path`, bytes, and how many more files it takes if that is limited. */
  space(
    path: string,
  ): Promise<{ readonly total: number; readonly free: number; readonly freeInodes?: number }>
  /** Whether that file system is overlayfs, which cannot hold the changes to an image. */
  isOverlay?(path: string): Promise<boolean>
}

export type DiskErrorCode =
  | 'NOT_FOUND'
  | 'EXISTS'
  | 'NO_SPACE'
  | 'IO'
  | 'DENIED'
  | 'NOT_A_DIRECTORY'
  | 'NOT_EMPTY'
  /** The data differs from what was written. */
  | 'CORRUPT'

export class DiskError extends Error {
  readonly code: DiskErrorCode
  readonly path: string
  constructor(code: DiskErrorCode, path: string, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'DiskError'
    this.code = code
    this.path = path
  }

  /** An actor and the ports of its node may come from two copies of the package. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: subclasses keep the usual meaning
    if (this !== DiskError) return super[Symbol.hasInstance](value)
    return value instanceof Error && value.name === 'DiskError'
  }
}

/** One change of a store. Values are bytes, encoded by the caller. */
export type StoreOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'delete'; readonly key: string }

/**
 * An ordered map on disk (LevelDB in production). Keys are ordered by their UTF-8 bytes. `commit`
 * is atomic, and durable when it resolves. Commits issued while another is being written share one
 * write and one fsync (group commit), and take effect in order.
 */
export interface Store {
  get(key: string): Promise<Uint8Array | undefined>
  /** Entries with `from <= key < to`, in order. */
  range(from: string, to: string, limit?: number): Promise<Array<readonly [string, Uint8Array]>>
  /**
   * Rejects with DiskError. After a failed sync the store refuses everything, because a sync must
   * not be retried.
   */
  commit(operations: readonly StoreOperation[]): Promise<void>
  /** Tells the store that all keys with `from <= key < to` are deleted for good, so that it frees their space soon. */
  reclaim?(from: string, to: string): void
  close(): Promise<void>
}

/** Opens stores. Only one process may open a store; for others it rejects with DiskError EXISTS. */
export interface Storage {
  /**
   * Opens the store at a path, or creates it. A damaged store is refused with CORRUPT, and left
   * unchanged. Some damage shows only when it is read, also as CORRUPT.
   * @param options `isLog`: it may get many bytes under ascending keys, and may use more memory for that
   */
  open(path: string, options?: { readonly isLog?: boolean }): Promise<Store>
  /**
   * Replaces a damaged store that nobody has open by a new one, and commits `begin` to it. Both
   * happen or neither, even in a crash. Returns the new path of the damaged store; the last three
   * are kept.
   */
  replace(path: string, begin: (store: Store) => Promise<void>): Promise<string>
}

/** An account according to the machine's name service. */
export interface User {
  readonly name: string
  readonly uid: number
  readonly gid: number
  /** All of its groups, including `gid`. */
  readonly groups: readonly number[]
  readonly home: string
  readonly shell: string
}

/** Facts of the machine that an agent reports. */
export interface Host {
  readonly hostname: string
  /**
   * The address for other hosts: an IPv4 address if there is one, and the loopback address if there
   * is no other.
   */
  ip(): string
  /**
   * The address from which it reaches the cluster now, but never a loopback address. Absent if the
   * host's network never changes.
   * @param present stays for as long as it is right
   */
  addressInCluster?(present?: string): Promise<string | undefined>
  /** Number of processors that the process may use, possibly a fraction. */
  cpus(): number
  /** Bytes of memory that the process may use. */
  memory(): number
  /**
   * Bytes by which the process can still grow without risk; zero or less if it is at risk. If absent,
   * mailboxes assume that they may borrow a quarter of `memory`.
   */
  spareMemory?(): number
  /** The node's process, if it has one of the system. */
  ownProcess?(): { readonly pid: number; readonly residentBytes: number }
  /** Changes at each boot of the machine. */
  bootId(): Promise<string>
  /**
   * The account with that name or number, or by default the node process's account. Undefined if
   * there is none.
   */
  user(name?: string): Promise<User | undefined>
  /** The name of the group with that number. Undefined: there is none. */
  groupName(gid: number): Promise<string | undefined>
  /** Environment variables of the node's process. */
  env(): Readonly<Record<string, string | undefined>>
}

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal'

/** Structured log lines. Actors never print anything themselves. */
export interface Log {
  write(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void
}

/** Chooses which of `count` (>= 1) runnable actors runs next: an index in [0, count). */
export type Decider = (count: number) => number

/** A program of this installation that answers requests in order, and ends with its node. */
export interface Helper {
  readonly hasEnded: boolean
  /** Rejects if the program has ended. */
  ask(request: object): Promise<unknown>
  /** Kills it. Resolves when it has ended. */
  stop(): Promise<void>
}

/**
 * A note of what the process is running. It outlasts the process, but not the host, so the next
 * process can tell what has ended this one.
 */
export interface CrashNote {
  /**
   * What the last process was running when it ended, and whether it was killed for hanging there. It resolves when
   * the note is open. Nothing is noted before that, or if it rejects.
   */
  readonly previous: Promise<{ readonly text: string; readonly hasHung: boolean } | undefined>
  /**
   * Notes one line of text while the function runs. With an empty text, nothing is to blame. A disk that hangs does
   * not stop it.
   */
  during<T>(text: string, run: () => T): T
  close(): void
}

/** What a node gets at its start. */
export interface Ports {
  readonly clock: Clock
  readonly random: Random
  readonly transport: Transport
  readonly disk: Disk
  readonly storage: Storage
  readonly processes: Processes
  readonly host: Host
  readonly http: Http
  readonly log: Log
  /** Absent if the host cannot run them. */
  readonly startHelper?: (file: string) => Helper
  /** Opens the note in this file. Absent if the node has no process of its own. */
  readonly openCrashNote?: (path: string) => CrashNote
  /** Only a node with the option `tracing` calls it. */
  readonly openTracer?: (log: Log) => Tracer
  /** Absent: first in, first out. */
  readonly decider?: Decider
}
