/**
 * Sets aside the entities whose code hangs or ends their node. An entity that is set aside gets no
 * turns. Otherwise such an entity would move from node to node, and end each node.
 *
 * A node keeps a crash note, which outlives its process and says which entity the node is running.
 * After a restart, and before the node takes any entities, the node adds the last note to the
 * variable `@crashes` of the replicated state, which all nodes read.
 *
 * A node can also be killed in an innocent turn, so one crash proves nothing. An entity is set
 * aside if the watchdog saw the entity hang, or if the same piece of work (one request, message,
 * timer or invocation) has ended two processes within an hour. Example: request 7 of a caller ends
 * node 1 in `order/42`. The caller repeats request 7, which ends node 2. Now `order/42` is set
 * aside. Had request 8 ended node 2, the entity would go on.
 *
 * A crash counts only for the code that had the crash, because other code may have the fix. An
 * entity that is set aside under version 3 of its service runs again under version 4.
 */
import { pack, unpack } from '../../../../protocol/encoding/codec.ts'
import { FetchVariable, StoreVariable } from '../../../../protocol/state/index.ts'
import type { Pid } from '../../../../src/runtime/index.ts'
import type { CrashNote } from '../../../../src/runtime/ports.ts'
import { reasonOf } from '../../define/messages.ts'
import type { TurnEnvironment } from '../../define/turn.ts'
import { addressOf } from '../../store/record.ts'
import { stateOptions } from '../../store/storage.ts'

export const CRASHES = '@crashes'
/** The list keeps only this many of the latest crashes, so that its variable stays small. */
const CRASHES_MAX = 1_000
/**
 * Two crashes that are further apart may be chance, as in a callback that runs for months. Crashes
 * in the same work at 12:00 and 12:40 set the entity aside. Crashes at 12:00 and 13:10 do not.
 */
const RELATED_MS = 3_600_000

/** One process that hung or ended while it ran the code of an entity. */
export interface Crash {
  readonly id: string
  /** The name of the entity, such as `order/42`. */
  readonly entity: string
  /** The versions of the entity's type and of its service, such as `2/5`. */
  readonly code: string
  /** Identifies the request, message, timer or promise, on whichever node it runs. */
  readonly work: string
  /** Describes the work for people, such as `PAY` or `its timer reminder`. */
  readonly what: string
  /** When the next process of the node found the note. */
  readonly at_ms: number
  /** The watchdog ended the process because the entity's code did not return. */
  readonly has_hung: boolean
  /** This crash is a hang or a repetition, and so sets the entity aside. */
  readonly sets_aside: boolean
}

type CrashesHost = Pick<TurnEnvironment, 'cx' | 'types'> & { readonly state: Pid }

export class Crashes {
  /** The entities that this node must not run, by name, each with the crash that set it aside. */
  setAside: ReadonlyMap<string, Crash> = new Map()
  readonly #host: CrashesHost
  readonly #changed: (name: string) => void
  readonly #serviceVersion: string
  /** Without a note, or if it cannot be opened, entities still run, but none is blamed. */
  readonly #note: CrashNote | undefined
  /** The calls of `sync` that wait for the note of the last process. Undefined once that is read. */
  #waiting: Array<() => void> | undefined
  /**
   * This node's changes of the list that are not stored yet. A write can succeed although its
   * answer is lost, so each edit must be safe to apply twice.
   */
  #edits: Array<(crashes: Crash[]) => Crash[]> = []

  /**
   * Opens the crash note, and blames the entity that the last process was running, if any.
   * @param changed is called with the name of an entity that is set aside or resumed
   */
  constructor(host: CrashesHost, notePath: string, changed: (name: string) => void) {
    const { cx } = host
    this.#host = host
    this.#changed = changed
    this.#serviceVersion = cx.host.env().MESETA_VERSION ?? ''
    this.#note = cx.ports.openCrashNote?.(notePath)
    if (this.#note !== undefined) this.#read(this.#note)
  }

  /**
   * Runs code of an entity, and names the entity in the crash note for as long as the code runs.
   */
  during<T>(entity: string, work: string, what: string, run: () => T): T {
    if (this.#note === undefined) return run()
    const text = `${entity}\t${this.#codeOf(entity)}\t${work}\t${what.slice(0, 200)}`
    return this.#note.during(text, run)
  }

  /**
   * Runs Meseta's own code when an entity's code calls it. The note is empty meanwhile, so that the
   * entity is not blamed for a crash in code that is not the entity's.
   */
  outside<T>(run: () => T): T {
    return this.#note === undefined ? run() : this.#note.during('', run)
  }

  /** Removes all crashes of an entity from the list, so that the entity is no longer set aside. */
  forget(entity: string): void {
    this.#edits.push((crashes) => crashes.filter((crash) => crash.entity !== entity))
    this.sync()
  }

  /**
   * Reads the list, to learn the crashes of other nodes, and stores this node's edits. If another
   * node writes the list in between, the write fails, and the edits wait for the next call.
   * @param then gets true if the list was read, and the edits, if any, were stored
   */
  sync(then: (isDone: boolean) => void = () => {}): void {
    if (this.#waiting !== undefined) return void this.#waiting.push(() => this.sync(then))
    const { cx, state } = this.#host
    cx.ask(state, FetchVariable, { name: CRASHES }, stateOptions, (fetched) => {
      if (!fetched.ok) return then(false)
      const edits = [...this.#edits]
      const crashes = edits.reduce((list, edit) => edit(list), decodeCrashes(fetched.value.value))
      this.#adopt(crashes)
      if (edits.length === 0) return then(true)
      const variable = { name: CRASHES, version: fetched.value.version, value: pack(crashes) }
      cx.ask(state, StoreVariable, variable, stateOptions, (stored) => {
        const isStored = stored.ok && stored.value.changed
        if (isStored) this.#edits = this.#edits.filter((edit) => !edits.includes(edit))
        then(isStored)
      })
    })
  }

  close(): void {
    this.#note?.close()
  }

  #read({ previous }: CrashNote): void {
    const { cx } = this.#host
    const waiting: Array<() => void> = []
    this.#waiting = waiting
    // The job does not start if this turn throws.
    previous.catch(() => undefined)
    cx.job(
      () => previous,
      (read) => {
        if (!read.ok)
          cx.log('warn', `an entity that ends this node will not be named: ${reasonOf(read.error)}`)
        else if (read.value !== undefined) this.#blame(read.value)
        this.#waiting = undefined
        for (const sync of waiting) sync()
      },
    )
  }

  /** Turns the note of the last process into an edit that adds the crash to the list. */
  #blame({ text, hasHung }: NonNullable<Awaited<CrashNote['previous']>>): void {
    const { cx } = this.#host
    const [entity = '', code = '', work = '', what = ''] = text.split('\t')
    const crash = { id: cx.newId(), entity, code, work, what, at_ms: cx.now(), has_hung: hasHung }
    const verb = hasHung ? 'hung' : 'ended'
    cx.log('warn', `the last process of this node ${verb} while ${entity} ran ${what}`, { entity })
    this.#edits.push((crashes) => {
      // The id keeps an edit that is applied twice from counting as two crashes. A crash that is an
      // hour old is dropped, unless that crash has set its entity aside.
      const others = crashes.filter(
        (each) =>
          each.id !== crash.id && (each.sets_aside || each.at_ms > crash.at_ms - RELATED_MS),
      )
      const isRepeated = others.some(
        (each) => each.entity === entity && each.code === code && each.work === work,
      )
      return [...others, { ...crash, sets_aside: hasHung || isRepeated }].slice(-CRASHES_MAX)
    })
  }

  /**
   * Takes from the list the entities that are set aside for this node's code, and reports changes.
   */
  #adopt(crashes: readonly Crash[]): void {
    const before = this.setAside
    const own = crashes.filter((each) => each.sets_aside && each.code === this.#codeOf(each.entity))
    this.setAside = new Map(own.map((crash) => [crash.entity, crash]))
    for (const [entity, crash] of this.setAside) {
      if (before.has(entity)) continue
      this.#host.cx.log('error', `${entity} is set aside: ${reasonOfCrash(crash)}`, { entity })
      this.#changed(entity)
    }
    for (const entity of before.keys()) if (!this.setAside.has(entity)) this.#changed(entity)
  }

  #codeOf(entity: string): string {
    return `${this.#host.types.get(addressOf(entity).entity)?.version}/${this.#serviceVersion}`
  }
}

/** Why an entity is set aside, for logs and errors. */
export function reasonOfCrash({ has_hung, what }: Crash): string {
  return has_hung ? `it hung its node in ${what}` : `it ended its node twice in ${what}`
}

/** A damaged list counts as empty, because it must not keep the nodes from starting. */
export function decodeCrashes(bytes: Uint8Array | undefined): Crash[] {
  try {
    const crashes = bytes === undefined ? [] : (unpack(bytes) as Crash[])
    return crashes.filter(({ entity }) => typeof entity === 'string')
  } catch {
    return []
  }
}
