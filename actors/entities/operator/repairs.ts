/**
 * Lists what is stuck among the entities of a service, and retries, discards or resumes it. This
 * code runs in the operator's command `meseta entity`, not on a node.
 *
 * Hosts know which of their entities are unreadable or failing, have old messages waiting, or are
 * set aside.
 *
 * A given-up message has a variable of its own in the service's replicated state, so this code
 * reads and changes such messages without any host.
 */
import { pack } from '../../../protocol/encoding/codec.ts'
import {
  ALL_TYPES,
  DISCARD,
  type EntityAddress,
  ListStuck,
  RETRY,
  RefreshStuck,
  type Stuck,
} from '../../../protocol/entities/index.ts'
import {
  CommitVariables,
  FetchVariable,
  FetchVariables,
  LocateState,
  NAMES_MAX,
  RESTORING,
} from '../../../protocol/state/index.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import { counted } from '../../../src/base/counted.ts'
import type {
  Repairs,
  ServiceAccess,
  StuckItem,
  TypeNotice,
} from '../../../src/cluster/entities.ts'
import type { MessageEvent } from '../define/messages.ts'
import { decoded } from '../host/inspection/queries.ts'
import { CRASHES, decodeCrashes } from '../host/turns/crashes.ts'
import { Change } from '../store/change.ts'
import {
  DISCARDED_PREFIX,
  decodeGivenUp,
  GIVEN_UP_PREFIX,
  parseGivenUp,
  totalsOf,
} from '../store/given-up.ts'
import { namesIn, reasonOfUnhosted, unhostedIn } from '../store/listing.ts'
import { MAIL_PREFIX, messageIdOf, nameOf, VALUE_IS_LOST } from '../store/record.ts'
import { type MessageOutcome, messagesAt, release } from '../store/stored-messages.ts'

/**
 * The most requests to entities that are under way at once. That lets many entities share a commit.
 */
const REQUESTS_MAX = 256

/** Is told how many further items are done. */
type Progress = (count: number) => void

export function repairsOf(service: ServiceAccess): Repairs {
  // After a repair, even a failed one, the hosts are told to look again. Errors are ignored,
  // because a host that misses this message notices the change within a minute.
  const refresh = () =>
    Promise.allSettled(service.nodes.map((node) => service.askHost(node, RefreshStuck, {})))
  return {
    list: (isWanted = () => true) => list(service, isWanted),
    notices: () => notices(service),
    retry: (items, progress = () => {}) => retry(service, items, progress).finally(refresh),
    discard: (items, progress = () => {}) => discard(service, items, progress).finally(refresh),
    resume: (address) => resume(service, address).finally(refresh),
  }
}

/**
 * Collects the stuck items of all hosts, and the given-up messages. A host that fails or has an
 * incomplete list does not fail the command. It adds a line to `gaps`, so that the operator does
 * not take a short list for the whole truth.
 * @param isWanted picks given-up messages by what their names tell, so that the others are not read
 */
async function list(
  service: ServiceAccess,
  isWanted: (item: Omit<Stuck, 'reason'>) => boolean,
): ReturnType<Repairs['list']> {
  const items: StuckItem[] = []
  const gaps: string[] = []
  for (const node of service.nodes) {
    try {
      for (let offset = 0, more = true; more;) {
        const page = await service.askHost(node, ListStuck, { offset })
        if (offset === 0 && page.is_checking) gaps.push(`${node} is still checking its entities`)
        if (offset === 0 && page.is_cut) gaps.push(`${node} has more than it can list`)
        items.push(...page.stuck)
        offset += page.stuck.length
        more = page.more
      }
    } catch (error) {
      gaps.push(`${node}: ${(error as Error).message}`)
    }
  }
  // A state that cannot read its log answers no other request. `notices` has the reason.
  if ((await service.state.ask(LocateState, {})).fault !== undefined)
    return { items, gaps: [...gaps, 'the state cannot be read'] }
  const names = await namesIn(service.state, GIVEN_UP_PREFIX, (name) => isWanted(givenUpItem(name)))
  for (let done = 0; done < names.length;) {
    const page = names.slice(done, done + NAMES_MAX)
    const request = { names: page, allows_unreadable: true }
    const { variables } = await service.state.ask(FetchVariables, request)
    // The replicated state may answer only the first names of a page. The next round asks for the
    // others.
    done += variables.length
    for (const [index, { value, is_unreadable }] of variables.entries()) {
      if (is_unreadable) items.push({ ...givenUpItem(page[index]!), reason: VALUE_IS_LOST })
      // The message was retried or discarded since the listing.
      if (value === undefined) continue
      const { event, reason } = decodeGivenUp(value)
      items.push({ ...givenUpItem(page[index]!), reason, ...shown(event) })
    }
  }
  return { items: await withFatalMail(service, items), gaps }
}

/**
 * Adds to each entity that is set aside the message from another entity that caused the crash, if
 * that message still waits. The operator can then discard the message. Otherwise the resumed entity
 * would take the same message, and crash again.
 */
async function withFatalMail({ state }: ServiceAccess, items: StuckItem[]): Promise<StuckItem[]> {
  if (!items.some(({ kind }) => kind === 'set-aside')) return items
  const crashes = decodeCrashes((await state.ask(FetchVariable, { name: CRASHES })).value)
  const completed = [...items]
  for (const [index, item] of items.entries()) {
    if (item.kind !== 'set-aside') continue
    const crash = crashes.find(
      ({ entity, at_ms }) => at_ms === item.since_ms && entity === nameOf(item.to),
    )
    if (crash === undefined || !crash.work.startsWith(MAIL_PREFIX)) continue
    const variable = crash.work
    const { value } = await state.ask(FetchVariable, { name: variable })
    if (value === undefined) continue
    completed[index] = { ...item, message: messageIdOf(variable), variable, ...shown(value) }
  }
  return completed
}

/** What the name of a given-up message's variable tells about the message. */
function givenUpItem(variable: string): Omit<Stuck, 'reason'> {
  const { to, stamp } = parseGivenUp(variable)
  const since_ms = Math.floor(stamp / 1000)
  return { to, kind: 'given-up', since_ms, message: messageIdOf(variable), variable }
}

/** The content of a message. Empty for a damaged message, which must not fail the whole list. */
function shown(event: Uint8Array): Pick<StuckItem, 'event'> {
  const message = decoded(event) as MessageEvent | undefined
  return message ? { event: { type: message.type, body: message.body, from: message.from } } : {}
}

/**
 * The problems of whole types: given-up messages that were discarded for lack of room, and stored
 * entities whose type no node hosts. Messages that somebody discarded on purpose are no problem.
 * What the state itself cannot read comes first, and concerns all types.
 */
async function notices({ state, labels }: ServiceAccess): Promise<TypeNotice[]> {
  const { fault, unreadable } = await state.ask(LocateState, {})
  const ofState = { type: ALL_TYPES, kind: 'unreadable-state' } as const
  if (fault !== undefined) return [{ ...ofState, count: 1, reason: fault.replace(/\.$/, '') }]
  const found: TypeNotice[] = []
  if (unreadable !== undefined) {
    const { count, names } = unreadable
    const others = count > names.length ? `, and ${count - names.length} more` : ''
    const reason = `the state has lost the values of ${names.join(', ')}${others}`
    found.push({ ...ofState, count, reason })
  }
  for (const { label, cause, count } of totalsOf(await namesIn(state, DISCARDED_PREFIX))) {
    const reason = `the state has discarded ${counted(count, 'given-up message')} for lack of room`
    if (cause === 'room') found.push({ type: label, kind: 'discarded', count, reason })
  }
  for (const [type, count] of await unhostedIn(state, (label) => labels.includes(label)))
    found.push({ type, kind: 'unhosted', count, reason: reasonOfUnhosted(type, count) })
  return found
}

/**
 * Tries stuck items again. An entity gets one RETRY for all its items, so 3 failing timers of one
 * entity cause one request. Given-up messages go back to the mailboxes of their receivers.
 */
async function retry(
  service: ServiceAccess,
  items: readonly Stuck[],
  progress: Progress,
): Promise<void> {
  const waiting = items.filter(({ kind }) => kind !== 'given-up')
  await forAll([...Map.groupBy(waiting, ({ to }) => nameOf(to)).values()], async (own) => {
    await service.askEntity(own[0]!.to, RETRY, null)
    progress(own.length)
  })
  const names = items.flatMap(({ kind, variable }) => (kind === 'given-up' && variable) || [])
  // The names sort by time, so the messages arrive in the order in which they were given up.
  await releaseAll(service, names.sort(), () => ({ is: 'retried' }), progress)
}

/**
 * Deletes messages for good. A message with a variable of its own is removed from the replicated
 * state directly. A message inside its entity's record needs a request, since only the entity
 * writes there.
 */
async function discard(
  service: ServiceAccess,
  items: readonly Stuck[],
  progress: Progress,
): Promise<void> {
  const names = items.flatMap(({ variable }) => variable ?? [])
  const outcome = (): MessageOutcome => ({
    is: 'discarded',
    cause: 'asked',
    unique: service.newId(),
  })
  await releaseAll(service, [...new Set(names)], outcome, progress)
  const inRecords = items.filter(({ variable }) => variable === undefined)
  await forAll(inRecords, async ({ to, message }) => {
    await service.askEntity(to, DISCARD, message)
    progress(1)
  })
}

/**
 * Handles the items, up to 256 at once. After a failure, no further item is begun, and the promise
 * rejects with the first error once the items under way have ended.
 */
async function forAll<T>(items: readonly T[], handle: (item: T) => Promise<void>): Promise<void> {
  const failures: unknown[] = []
  let next = 0
  const work = async () => {
    while (next < items.length && failures.length === 0) await handle(items[next++]!)
  }
  const workers = Array.from({ length: REQUESTS_MAX }, () =>
    work().catch((error) => failures.push(error)),
  )
  await Promise.all(workers)
  if (failures.length > 0) throw failures[0]
}

/**
 * Takes the messages with these names out of their variables, with one commit for up to 1,000.
 * @param outcomeOf says what becomes of the messages. It is called for each commit, because each
 *   commit needs a new name for the variable that counts its discarded messages
 */
async function releaseAll(
  service: ServiceAccess,
  names: readonly string[],
  outcomeOf: () => MessageOutcome,
  progress: Progress,
): Promise<void> {
  for await (const messages of messagesAt(service.state, names)) {
    const change = new Change(0)
    const outcome = outcomeOf()
    for (const message of messages) release(message, outcome, change)
    const { conflicts } = await service.state.ask(CommitVariables, change.request)
    if (conflicts.includes(RESTORING))
      throw new CommandError('CONFLICT', 'the state is being restored', 'Try again after that.')
    // A conflict means that somebody else has taken some of these messages, and that the commit has
    // changed nothing. The page is then read again, which skips the messages that are gone.
    const others = messages.map(({ variable }) => variable.name)
    if (conflicts.length > 0) await releaseAll(service, others, outcomeOf, progress)
    else progress(messages.length)
  }
}

/**
 * Lets an entity that is set aside run again, by removing its crashes from the variable `@crashes`.
 * The loop ends only when a read shows none of them, so a commit that loses against a host is
 * repeated.
 */
async function resume({ state }: ServiceAccess, address: EntityAddress): Promise<void> {
  for (;;) {
    const { version, value } = await state.ask(FetchVariable, { name: CRASHES })
    const crashes = decodeCrashes(value)
    const others = crashes.filter(({ entity }) => entity !== nameOf(address))
    if (others.length === crashes.length) return
    const store = [{ name: CRASHES, value: pack(others) }]
    await state.ask(CommitVariables, { expect: [{ name: CRASHES, version }], store })
  }
}
