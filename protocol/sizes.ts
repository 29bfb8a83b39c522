/**
 * Limits of size, and what keeps documents within them. A document that fitted into its call may
 * not fit into the message that passes it on: JSON needs four bytes for three of binary data and
 * six for a control character, and one message may carry many documents.
 */

const MiB = 1024 * 1024

/** In bytes. docs/reference/scheduler-api.md lists them. */
export const sizeLimits = Object.freeze({
  /** The documents in one message between a master and an agent, whose frames have 64 MiB. */
  message: 48 * MiB,
  /** Travels with each launch. */
  frameworkInfo: 4 * MiB,
  /** A user, a role, or the id of an operation. Other documents repeat these. */
  name: 1024,
  /** The resources of an agent's tasks and executors, which it reports whole when it registers. */
  agentResources: 16 * MiB,
  /** The same for its unacknowledged operations, whose statuses repeat their resources. */
  agentOperations: 4 * MiB,
})

/** Resources or an operation below this size do not count towards the limits of an agent. */
export const ORDINARY_BYTES = 4096

/** No value needs more than this, besides its text, its bytes or its members. */
const VALUE_BYTES = 5
const NUMBER_BYTES = 9

/** An upper bound of the size in MessagePack, without encoding. */
export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return VALUE_BYTES + Buffer.byteLength(value)
  if (typeof value !== 'object' || value === null) return NUMBER_BYTES
  if (value instanceof Uint8Array) return VALUE_BYTES + value.length
  let size = VALUE_BYTES
  if (Array.isArray(value)) for (const item of value) size += sizeOf(item)
  else for (const key in value) size += sizeOf(key) + sizeOf((value as Fields)[key])
  return size
}

/** The end of a sentence about something that is too large. */
export function excessText(size: number, limit: number): string {
  return `${size} bytes; the limit is ${limit}`
}

type Fields = Readonly<Record<string, unknown>>

/** The longest text and list that remain. Valid ids and names are never cut. */
const cuts = [
  { text: 64 * 1024, list: 1024 },
  { text: 4 * 1024, list: 64 },
  { text: sizeLimits.name, list: 4 },
] as const
type Cut = (typeof cuts)[number]

/** No document has more fields, so only maps are cut. */
const FIELDS_MAX = 32

/**
 * Cuts the longest texts and lists of a document, and empties its largest binary fields, until it
 * fits. That is for reports, which are of more use in part than not at all.
 * @param whole names of fields that must stay as they are
 */
export function abridged<T>(
  document: T,
  fits: (shorter: T) => boolean,
  whole: readonly string[] = [],
): T {
  let shorter = document
  for (const cut of cuts) {
    shorter = cutDown(shorter, cut, whole) as T
    if (fits(shorter)) break
  }
  return shorter
}

/** A sentence that may quote a sender's text, without its middle if it is very long. */
export function clipped(text: string, lengthMax = 4096): string {
  if (text.length <= lengthMax) return text
  const half = Math.floor((lengthMax - 3) / 2)
  // Neither end may keep half of a character.
  const start = text.slice(0, half).replace(/[\ud800-\udbff]$/, '')
  return `${start}...${text.slice(-half).replace(/^[\udc00-\udfff]/, '')}`
}

function cutDown(value: unknown, cut: Cut, whole: readonly string[]): unknown {
  if (typeof value === 'string') return clipped(value, cut.text)
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof Uint8Array) return value.length > cut.text ? new Uint8Array() : value
  if (Array.isArray(value)) {
    // The last of a task's statuses is the one that counts.
    const items = value.length > cut.list ? [...value.slice(0, cut.list - 1), value.at(-1)] : value
    return items.map((item) => cutDown(item, cut, whole))
  }
  const fields = Object.entries(value).slice(0, Math.max(FIELDS_MAX, cut.list))
  return Object.fromEntries(
    fields.map(([key, each]) => [
      clipped(key, cut.text),
      whole.includes(key) ? each : cutDown(each, cut, whole),
    ]),
  )
}
