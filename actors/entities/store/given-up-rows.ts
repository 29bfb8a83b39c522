/**
 * Lists the given-up messages for the web UI, which asks every second. The names of their variables
 * tell the receivers, so counting is cheap. Reasons and senders are in the values, which also hold
 * the bodies, so only some values are read.
 */
import type { GivenUpRow, ListGivenUp } from '../../../protocol/entities/pages.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { defined } from '../../../src/base/defined.ts'
import { GIVEN_UP_PREFIX, givenUpFolder, parseGivenUp } from './given-up.ts'
import { namesIn, type StateAccess } from './listing.ts'
import { nameOf } from './record.ts'
import { headOf, messagesAt } from './stored-messages.ts'

const NAMES_MAX = 50_000
const RECEIVERS_MAX = 300
/** Enough for one row of each receiver. */
const ROWS_MAX = RECEIVERS_MAX
const VALUES_MAX = 2_000
const VALUES_BYTES_MAX = 4 * mebibyte
/** The most characters of a reason, or of the name of a message. */
const TEXT_LENGTH_MAX = 400

/**
 * Returns a row for each group of equal messages that were read, and for each receiver a row with
 * the number of its other messages. `more` says that some messages were not even counted.
 */
export async function givenUpRows(
  state: StateAccess,
  { to }: Payload<typeof ListGivenUp>,
): Promise<Reply<typeof ListGivenUp>> {
  const prefix = to === undefined ? GIVEN_UP_PREFIX : givenUpFolder(to.entity)
  const names = await namesIn(state, prefix, () => true, NAMES_MAX + 1)
  const byReceiver = Map.groupBy(names, (name) => nameOf(parseGivenUp(name).to))
  const all = to === undefined ? [...byReceiver.values()] : [byReceiver.get(nameOf(to)) ?? []]
  const lists = all.slice(0, RECEIVERS_MAX)
  const described = new Set<string>()
  const equal = new Map<string, GivenUpRow & { count: number }>()
  for await (const page of messagesAt(state, [...namesToRead(lists)]))
    for (const { variable, to, event, reason = 'its value is lost' } of page) {
      const { type, from } = headOf(event)
      const content = defined({
        reason: reason.slice(0, TEXT_LENGTH_MAX),
        event: type?.slice(0, TEXT_LENGTH_MAX),
        from,
      })
      const key = JSON.stringify([to, content])
      if (!equal.has(key) && equal.size >= ROWS_MAX) continue
      const row = equal.get(key) ?? { ...rowOf(variable.name), ...content, count: 0 }
      equal.set(key, { ...row, count: row.count + 1 })
      described.add(variable.name)
    }
  const rows: GivenUpRow[] = [...equal.values()]
  for (const list of lists) {
    const unread = list.filter((name) => !described.has(name))
    if (unread[0] === undefined) continue
    const reason = 'further messages, which were only counted'
    rows.push({ ...rowOf(unread[0]), reason, unread: unread.length })
  }
  return { stuck: rows, more: names.length > NAMES_MAX || all.length > lists.length }
}

/**
 * Takes the first message of each receiver, then the second of each, and so on, up to the limits.
 * So a receiver with 10,000 messages does not hide why the one message of another was given up.
 */
function* namesToRead(lists: ReadonlyArray<readonly string[]>): Generator<string> {
  const inTurns = lists
    .flatMap((list) => list.slice(0, VALUES_MAX).map((name, turn) => ({ name, turn })))
    .sort((a, b) => a.turn - b.turn)
  let bytesLeft = VALUES_BYTES_MAX
  for (const { name } of inTurns.slice(0, VALUES_MAX)) {
    const { bytes } = parseGivenUp(name)
    if (bytes > bytesLeft) continue
    bytesLeft -= bytes
    yield name
  }
}

function rowOf(name: string): Omit<GivenUpRow, 'reason'> {
  const { to, stamp } = parseGivenUp(name)
  // A stamp is in microseconds.
  return { to, kind: 'given-up', since_ms: Math.floor(stamp / 1000) }
}
