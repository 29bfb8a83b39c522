/** What the web UI asks the hosts of entities. Hosts answer with plain text, so a gateway knows no stored format. */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { AwaitedPromise, EntityHistory, HistoryEntry } from './history.ts'
import { EntityAddress, Stuck } from './index.ts'

export const CHART_STATES_MAX = 300
export const CHART_TRANSITIONS_MAX = 1000

const Count = Type.Integer({ minimum: 0 })

/** A statechart. Numbers are places in `states`, which begins with the root. */
export const Chart = Type.Object({
  states: Type.Array(
    Type.Object({
      name: Type.String(),
      /** The names from the root down, as in `open.paying`. */
      path: Type.String(),
      kind: Type.Enum(['atomic', 'compound', 'parallel', 'final', 'history']),
      parent: Type.Optional(Count),
      is_initial: Type.Boolean(),
      invokes: Type.Array(Type.String()),
    }),
    { minItems: 1, maxItems: CHART_STATES_MAX },
  ),
  transitions: Type.Array(
    Type.Object({ from: Count, to: Type.Optional(Count), label: Type.String() }),
    { maxItems: CHART_TRANSITIONS_MAX },
  ),
})
export type Chart = Static<typeof Chart>

/** Absent for a table, and for a machine that has no states or is too large to draw. */
const chart = Type.Optional(Chart)

export const ShowType = message(
  'SHOW_ENTITY_TYPE',
  'The statechart of a type, its counts by state, and a page of its ids. It starts no entity.',
  Type.Object({
    entity: EntityAddress.properties.entity,
    state: Type.Optional(Type.String()),
    prefix: Type.Optional(Type.String()),
    after: Type.Optional(Type.String()),
  }),
  Type.Object({
    chart,
    /** By path, in the order of the definition. Absent without an index. */
    counts: Type.Optional(Type.Array(Type.Tuple([Type.String(), Count]))),
    entities: Type.Array(
      Type.Object({ id: Type.String(), since_ms: Type.Optional(Type.Number()) }),
    ),
    next: Type.Optional(Type.String()),
  }),
)

/** Bodies and inputs are JSON. Long texts are cut. */
const json = Type.Optional(Type.String())
export const ShownEntry = Type.Object({ ...HistoryEntry.properties, body: json })
export type ShownEntry = Static<typeof ShownEntry>

export const ShowEntity = message(
  'SHOW_ENTITY',
  'One entity, for people. Any host of its type answers. NOT_FOUND if it does not exist.',
  EntityAddress,
  Type.Object({
    chart,
    node: Type.String(),
    version: Count,
    /** The paths of its active states, with their parents. */
    active: Type.Array(Type.String()),
    is_done: Type.Boolean(),
    /** The entities of its type can be listed by state. */
    is_indexed: Type.Optional(Type.Boolean()),
    /** When it entered those states. */
    since_ms: Type.Optional(Type.Number()),
    /** Its context or state, and its output, as indented JSON. Long texts are cut. */
    data: Type.String(),
    output: Type.Optional(Type.String()),
    problem: Type.Optional(Type.String()),
    timers: Type.Array(
      Type.Object({
        name: Type.String(),
        at_ms: Type.Number(),
        error: Type.Optional(Type.String()),
      }),
    ),
    invocations: Count,
    /** A sentence for each invocation that has failed. */
    failures: Type.Array(Type.String()),
    deferred: Type.Array(Type.String()),
    promises: Type.Optional(Type.Array(Type.Object({ ...AwaitedPromise.properties, input: json }))),
    /** Absent if its type keeps none. */
    history: Type.Optional(
      Type.Object({ ...EntityHistory.properties, entries: Type.Array(ShownEntry) }),
    ),
  }),
)

export const GivenUpRow = Type.Object({
  ...Stuck.properties,
  /** The name of the message. */
  event: Type.Optional(Type.String()),
  /** The number of equal messages that the row stands for. Absent: 1. */
  count: Type.Optional(Count),
  /** The row stands for this many further messages to its entity, which were only counted. */
  unread: Type.Optional(Count),
})
export type GivenUpRow = Static<typeof GivenUpRow>

export const ListGivenUp = message(
  'LIST_GIVEN_UP_MESSAGES',
  'The given-up messages of a service, without their bodies. Every receiver gets its share of the rows.',
  Type.Object({
    /** Only those to this entity. COMPAT(0.9.0): its hosts list the first 50 of all. */
    to: Type.Optional(EntityAddress),
  }),
  Type.Object({ stuck: Type.Array(GivenUpRow), more: Type.Boolean() }),
)
