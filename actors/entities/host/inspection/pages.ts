/**
 * Answers the requests of the web UI and of `meseta entity get`: the page of a type, the page of
 * one entity, the list of given-up messages, and the search for sent messages (sent.ts).
 *
 * Any host of the type can answer. It asks the entities as an ordinary caller does, so the entities
 * may be on other nodes. Lists and texts are cut, so that a large entity still gives a small
 * answer.
 */

import { toJson } from '../../../../protocol/encoding/json.ts'
import {
  absenceOf,
  type EntityHistory,
  FindSent,
  ListHolders,
  ReadHistory,
} from '../../../../protocol/entities/history.ts'
import {
  COUNT,
  type EntityAddress,
  type EntityPage,
  INSPECT,
  ListEntities,
} from '../../../../protocol/entities/index.ts'
import { ListGivenUp, ShowEntity, ShowType } from '../../../../protocol/entities/pages.ts'
import type { Message, Payload, Reply } from '../../../../protocol/schemas/message.ts'
import { defined } from '../../../../src/base/defined.ts'
import { jsonOf } from '../../../../src/base/json-of.ts'
import { CallError } from '../../../../src/runtime/index.ts'
import { type Caller, errorOf } from '../../client/caller.ts'
import { reasonOf } from '../../define/messages.ts'
import type { Hosted } from '../../define/turn.ts'
import { givenUpRows } from '../../store/given-up-rows.ts'
import { accessTo } from '../../store/listing.ts'
import { nameOf } from '../../store/record.ts'
import { chartOf, promiseName, timerName } from '../../xstate/chart.ts'
import type { Inspection } from './inspection.ts'
import { findSent, listHolders, type SentHost } from './sent.ts'

/** The most entities in one list. */
const ROWS_MAX = 50
/** The most characters of an entity's data or output. A state of 1 MiB shows its first 50,000. */
const DATA_LENGTH_MAX = 50_000
/** The most characters of a value in a table row, such as the input of a promise. */
const LINE_LENGTH_MAX = 1_000
/** A person waits for the page, so each request for it fails after 10 s. */
const patience = { timeoutMs: 10_000 }

interface PagesHost extends SentHost {
  readonly caller: Caller
  readonly types: ReadonlyMap<string, Hosted>
}

export const pageMessages = [ShowType, ShowEntity, ListGivenUp, FindSent, ListHolders] as const

/** The host's handlers for `pageMessages`, by the name of the message. */
export const pageHandlers = {
  SHOW_ENTITY_TYPE: answerWith(showType),
  SHOW_ENTITY: answerWith(showEntity),
  LIST_GIVEN_UP_MESSAGES: answerWith(listGivenUp),
  FIND_SENT_MESSAGES: answerWith(findSent),
  LIST_MESSAGE_HOLDERS: (host: PagesHost, body: Payload<typeof ListHolders>): void =>
    host.cx.reply(listHolders(host, body)),
}

/**
 * Makes a handler from an async function. Any failure of the function becomes a refusal, because a
 * page must not end the host. A failed call keeps its code, such as `NOT_FOUND`, and any other
 * error becomes `ENTITY_FAILED`.
 */
function answerWith<Body>(read: (host: PagesHost, body: Body) => Promise<unknown>) {
  return (host: PagesHost, body: Body): void => {
    const { cx } = host
    const held = cx.hold()
    cx.job(
      () => read(host, body),
      (outcome) => {
        if (outcome.ok) return cx.answer(held, outcome.value)
        const code = outcome.error instanceof CallError ? outcome.error.code : 'ENTITY_FAILED'
        cx.deny(held, { code, message: reasonOf(outcome.error) })
      },
    )
  }
}

/**
 * Returns up to 50 entities of a type, the chart of its machine if it has one, and the number of
 * entities in each state if the type has an index.
 */
async function showType(
  host: PagesHost,
  { entity, ...range }: Payload<typeof ShowType>,
): Promise<Reply<typeof ShowType>> {
  const { machine, isIndexed } = typeOn(host, entity)
  // The id `*` only chooses a node. A question about a whole type starts no entity.
  const ask = <T>(message: Message | string, body: unknown): Promise<T> =>
    host.caller.ask({ entity, id: '*' }, message, body, patience)
  const [page, counts] = await Promise.all([
    ask<EntityPage>(ListEntities, { ...range, limit: ROWS_MAX }),
    isIndexed ? ask<Record<string, number>>(COUNT, null) : undefined,
  ])
  return defined({
    chart: machine && chartOf(machine),
    counts: counts && Object.entries(counts),
    entities: page.entities.map(({ id, sinceMs }) => defined({ id, since_ms: sinceMs })),
    next: page.next,
  })
}

/**
 * Returns the page of one entity. An entity with a problem, such as an unreadable record, has a
 * page without data. Only an entity with neither a state nor a problem does not exist.
 */
async function showEntity(host: PagesHost, to: EntityAddress): Promise<Reply<typeof ShowEntity>> {
  const { machine, historyMax, isIndexed, isAutoCreated } = typeOn(host, to.entity)
  const found = await (host.caller.ask(to, INSPECT, true, patience) as Promise<Inspection>)
  const { node, version, state, problem, active = [], failing_invocations = [] } = found
  if (state === undefined && problem === undefined) {
    // Such an entity refuses messages "in its current state", although nothing is stored of it.
    const isInitial = isAutoCreated && found.timers.every(({ error }) => error === undefined)
    const message = isInitial
      ? `${nameOf(to)} does not exist yet. The first message that its initial state accepts creates it`
      : absenceOf(nameOf(to), found.timers)
    throw errorOf({ code: 'NOT_FOUND', message })
  }
  // Only a machine has `active` states. Its state is an XState snapshot, whose context is the data.
  const snapshot =
    found.active && (state as { status: string; context?: unknown; output?: unknown })
  return defined({
    chart: machine && chartOf(machine),
    node,
    version,
    problem,
    active: [...active],
    is_done: snapshot?.status === 'done',
    is_indexed: isIndexed,
    since_ms: found.since_ms,
    data: textOf(snapshot ? snapshot.context : state),
    output: snapshot?.output === undefined ? undefined : textOf(snapshot.output),
    timers: found.timers
      .toSorted((a, b) => a.at_ms - b.at_ms)
      .map(({ id, at_ms, error }) =>
        defined({ name: machine ? timerName(id, machine) : id, at_ms, error }),
      ),
    invocations: found.invocations,
    failures: failing_invocations.map(
      ({ id, failures, error }) =>
        `${machine ? promiseName(id, machine) : id}, attempt ${failures}: ${error}`,
    ),
    deferred: [...found.deferred],
    promises: found.promises?.map((each) => defined({ ...each, input: lineOf(each.input) })),
    history: historyMax > 0 ? await historyOf(host, to) : undefined,
  })
}

/**
 * Reads the entity's history. Returns undefined if the record is damaged, because such an entity
 * must still have a page, which shows the problem. Any other error fails the page.
 */
async function historyOf({ caller }: PagesHost, address: EntityAddress) {
  const history: EntityHistory | undefined = await caller
    .ask(address, ReadHistory, { id: address.id }, patience)
    .catch((error) => (error.code === 'ENTITY_UNREADABLE' ? undefined : Promise.reject(error)))
  const entries = history?.entries.map((each) => defined({ ...each, body: lineOf(each.body) }))
  return history && { ...history, entries: entries! }
}

function listGivenUp({ cx, state }: PagesHost, body: Payload<typeof ListGivenUp>) {
  return givenUpRows(accessTo(state, cx), body)
}

/** Returns the type with this name, or throws `NOT_FOUND` if this node does not host it. */
function typeOn({ types }: PagesHost, label: string): Hosted {
  const type = types.get(label)
  if (type !== undefined) return type
  throw errorOf({ code: 'NOT_FOUND', message: `this node does not host the type ${label}` })
}

/** A value as one line of JSON, cut after 1,000 characters. Undefined if there is no value. */
function lineOf(value: unknown): string | undefined {
  const text: string | undefined = JSON.stringify(toJson(jsonOf(value)))
  return text?.length > LINE_LENGTH_MAX ? `${text.slice(0, LINE_LENGTH_MAX)} …` : text
}

/** A value as indented JSON, cut after 50,000 characters. */
function textOf(value: unknown): string {
  const text = JSON.stringify(toJson(jsonOf(value)) ?? null, undefined, 2)
  if (text.length <= DATA_LENGTH_MAX) return text
  return `${text.slice(0, DATA_LENGTH_MAX)}\n… "meseta entity get" shows the rest.`
}
