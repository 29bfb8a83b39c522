/**
 * Fits a message to the version of the code that receives it.
 *
 * A type of entity has a `version`. A message may wait for days, and nodes run different versions
 * during an update. So an earlier or a later version may have written the message. Its sender adds
 * a *stamp*, which says what the sender knew of the receiver's type. `migrateMessages` has a *step*
 * for each version that has changed the body of a message.
 *
 * Example: version 3 of a type has `migrateMessages: { 2: { CLOSE: addReason } }`.
 * - Version 3 stamps a `CLOSE` with `{ version: 3, version_min: 2 }`.
 * - Version 2 takes that `CLOSE` as it is. Version 1 refuses it, because the body has a newer form.
 * - A `CLOSE` that version 1 has stamped goes through `addReason` before version 3 takes it.
 */
import { format } from 'node:util'
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import type { Message, ParsingMessage } from '../../../protocol/schemas/message.ts'
import { encodeBody, encodeData } from '../store/data.ts'
import type { MessageMigrations } from './definition.ts'

export interface MessageEvent {
  readonly type: string
  readonly body: unknown
  /** The entity that has sent the message. Absent for a caller's request, and for a reminder. */
  readonly from?: EntityAddress | undefined
}

/** What the sender of a message knew about the type of its receiver. */
export interface Stamp {
  /** The version of the type in the sender's code. Absent from `meseta entity`, and in format 5. */
  readonly version?: number
  /** The last version that has changed this message, and so the lowest version that can read it. */
  readonly version_min?: number
}

export type StampedMessage = MessageEvent & Stamp

/** What a type says about its messages. */
export interface Declarations {
  readonly version: number
  /** The messages that the type takes, by name. */
  readonly declared: ReadonlyMap<string, Message>
  /** The type comes from `entity(machine, options)`, so its messages are flat XState events. */
  readonly isPlain?: boolean
  readonly migrateMessages: MessageMigrations
}

/** Thrown for a message that is turned away before the entity's code has handled it. */
export class Refusal extends Error {
  readonly code:
    | 'NOT_UNDERSTOOD'
    | 'INVALID_MESSAGE'
    | 'NOT_ACCEPTED'
    | 'NOT_FOUND'
    | 'ENTITY_EXISTS'
  constructor(code: Refusal['code'], message: string) {
    super(message)
    this.code = code
  }
}

/**
 * Whether a refusal is due to the state of the entity, as for `PAY` to an order that is paid. The
 * other refusals are due to the code, so another version may take the same message.
 */
export function isRefusedByState(code: string): boolean {
  return code === 'NOT_ACCEPTED' || code === 'NOT_FOUND' || code === 'ENTITY_EXISTS'
}

/**
 * Encodes a body for a type. For a plain machine, `{ note: undefined }` keeps its field, as an
 * event does in XState. For declared messages, it becomes `{}`, and their receivers rely on that.
 */
export function encodeFor(receiver: Partial<Declarations> | undefined, body: unknown): Uint8Array {
  return receiver?.isPlain ? encodeData(body) : encodeBody(body)
}

/**
 * Returns the body as its receiver gets it. A declaration with `parse` may add defaults or convert
 * fields.
 * @throws Refusal if the body does not fit the declaration
 */
export function bodyFor(declaration: Message | ParsingMessage, body: unknown): unknown {
  if ('parse' in declaration) {
    const parsed = declaration.parse(body)
    if (parsed.ok) return parsed.value
    throw new Refusal('INVALID_MESSAGE', parsed.error)
  }
  const problem = declaration.check(body)
  if (problem !== undefined) throw new Refusal('INVALID_MESSAGE', problem)
  return body
}

/**
 * The stamp for a message of the name `type`. Empty if the sender does not know the receiver's
 * version.
 */
export function stampOf(receiver: Partial<Declarations> | undefined, type: string): Stamp {
  const { version, migrateMessages = {} } = receiver ?? {}
  if (version === undefined) return {}
  const last = stepsOf(migrateMessages, type).at(-1)
  return last === undefined ? { version } : { version, version_min: last.version }
}

/**
 * Returns the message with its body migrated and checked. Each step that is later than the stamp's
 * version runs, oldest first: a body of version 1 goes through the steps to 2 and to 3.
 * @param name names the receiver in errors
 * @throws Refusal if this version cannot take the message
 */
export function fitMessage(
  receiver: Declarations,
  name: string,
  message: StampedMessage,
): MessageEvent {
  const { type, from, version, version_min = 0 } = message
  const declaration = receiver.declared.get(type)
  if (declaration === undefined) {
    const known = [...receiver.declared.keys()].join(', ')
    throw new Refusal('NOT_UNDERSTOOD', `${name} has no message ${type}, only ${known}`)
  }
  if (version_min > receiver.version) {
    const problem = `${type} needs version ${version_min}, and this node has version ${receiver.version}`
    throw new Refusal('NOT_UNDERSTOOD', problem)
  }
  let { body } = message
  for (const step of stepsOf(receiver.migrateMessages, type)) {
    // Without a stamp, only the schema can tell that a body is old. Steps then run until the body
    // fits the current schema.
    const isOlder =
      version === undefined ? declaration.check(body) !== undefined : version < step.version
    if (isOlder) body = migrated(body, type, step)
  }
  body = bodyFor(declaration, body)
  return from === undefined ? { type, body } : { type, body, from }
}

/**
 * Why `migrateMessages` is wrong, or undefined if it is right. A step leads to its version, so a
 * type of version 3 can have steps 2 and 3, but no step 1 or 4.
 */
export function migrationsProblem(type: Declarations): string | undefined {
  const form = 'migrateMessages must look like { 2: { NAME: (body) => newBody } }'
  if (typeof type.migrateMessages !== 'object') return form
  for (const [version, steps] of Object.entries(type.migrateMessages)) {
    if (!/^[1-9]\d*$/.test(version) || typeof steps !== 'object') return form
    if (Number(version) < 2 || Number(version) > type.version)
      return `migrateMessages has a step to version ${version}. Steps begin at 2, and its version is ${type.version}`
    for (const [name, migrate] of Object.entries(steps)) {
      if (typeof migrate !== 'function') return form
      if (!type.declared.has(name))
        return `migrateMessages has ${name}, which is not in its messages`
    }
  }
  return undefined
}

interface MigrationStep {
  readonly version: number
  readonly migrate: (body: unknown) => unknown
}

/**
 * The steps of one message. They are oldest first, because an object lists integer keys in order.
 */
function stepsOf(migrations: MessageMigrations, type: string): MigrationStep[] {
  return Object.entries(migrations).flatMap(([version, { [type]: migrate }]) =>
    migrate === undefined ? [] : { version: Number(version), migrate },
  )
}

/**
 * Runs one step. A step that throws, is async or returns nothing makes the message invalid. The
 * rejection of an async step is caught, because an unhandled rejection would end the node.
 */
function migrated(body: unknown, type: string, { version, migrate }: MigrationStep): unknown {
  try {
    const result = migrate(body)
    if (result instanceof Promise) result.catch(() => undefined)
    else if (result !== undefined) return result
    throw new TypeError('it must return the new body')
  } catch (error) {
    const problem = `the migration of ${type} to version ${version} failed: ${reasonOf(error)}`
    throw new Refusal('INVALID_MESSAGE', problem)
  }
}

/**
 * The text of anything that code has thrown, cut to 2,000 characters. It uses `format`, because
 * `String` throws for an object without a prototype.
 */
export function reasonOf(error: unknown): string {
  return format(error instanceof Error ? error.message : error).slice(0, 2000)
}
