/**
 * The metrics of entities. Each node of a service keeps its own in a file in its sandbox, as it does its problems
 * (problems.ts). The scheduler adds them up, and the gateway serves the totals.
 */
import Type, { type Static } from 'typebox'
import { EntityAddress } from '../entities/index.ts'
import { message } from '../schemas/message.ts'

/** The upper bounds of the histogram of turns. They are fixed, so that the reports of different releases add up. */
export const TURN_BUCKETS_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 100, 250, 1000] as const
/** Further types of a service have no metrics. */
export const METERED_TYPES_MAX = 100

/** The file in the sandbox of a node, with its `NodeEntityMetrics` in JSON. */
export const ENTITY_METRICS_FILE = '.entity-metrics'
export const ENTITY_METRICS_BYTES_MAX = 400 * METERED_TYPES_MAX

const Amount = Type.Number({ minimum: 0 })

const TypeMetrics = Type.Object({
  /** The label of the type. */
  type: EntityAddress.properties.entity,
  /** The numbers of turns that took up to 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 100, 250 and 1000 ms, and longer. Each turn is in one. */
  turns: Type.Array(Amount, {
    minItems: TURN_BUCKETS_MS.length + 1,
    maxItems: TURN_BUCKETS_MS.length + 1,
  }),
  /** The duration of all turns together. */
  turns_ms: Amount,
  refusals: Amount,
  failures: Amount,
  /** The number of stored messages that wait, and since when the oldest has. */
  waiting: Amount,
  waiting_since_ms: Type.Optional(Amount),
})
export type TypeMetrics = Static<typeof TypeMetrics>

const fields = {
  types: Type.Array(TypeMetrics, { maxItems: METERED_TYPES_MAX }),
  /** How often a node has become the writer of the state. */
  elections: Amount,
}

export const EntityMetrics = Type.Object(fields)
export type EntityMetrics = Static<typeof EntityMetrics>

/** Its counters have begun at `started_ms`. */
export const NodeEntityMetrics = Type.Object({ ...fields, started_ms: Amount })
export type NodeEntityMetrics = Static<typeof NodeEntityMetrics>

export const MeasureEntities = message(
  'MEASURE_ENTITIES',
  'The metrics of the entities on a host.',
  Type.Object({}),
  NodeEntityMetrics,
)
