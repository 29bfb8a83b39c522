/** How the number of instances of a service follows their load, or the demand of an engine. */
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import {
  duration,
  type Field,
  integer,
  optional,
  percent,
  type Read,
  table,
  text,
  withDefault,
  withRule,
  withShortForm,
} from './fields.ts'
import { isTable } from './literal.ts'
import { command, NAME } from './task-spec.ts'

const INSTANCES_MAX = 10_000

/** A bare percentage is the target for cpus. */
const target = withRule(
  withShortForm(table({ cpu: optional(percent()), mem: optional(percent()) }), (value) =>
    typeof value === 'object' ? value : { cpu: value },
  ),
  ({ cpu, mem }) => ([cpu, mem].includes(0) ? 'must be above 0 %' : undefined),
)

const engineCommand = withRule(command, (given) =>
  /^\s*https?:\/\//i.test(String(given))
    ? 'must be a command, not a URL: fetch it with "curl -fsS URL"'
    : undefined,
)

const seconds = withRule(duration(), (value) =>
  value >= 1 && value <= 86_400 ? undefined : 'must be from 1s to 24h',
)

const fields = table({
  min: withDefault(integer(0, INSTANCES_MAX), 1),
  max: integer(0, INSTANCES_MAX),
  /** Target for the average usage, relative to the instances' requests. Empty with `demand`. */
  target: withDefault(target, { cpu: 70, mem: undefined }),
  /** How long fewer instances must have been enough before any ends. */
  down_after: optional(duration()),
  /** Takes the place of `down_after` while another role waits for room. */
  give_back_after: optional(duration()),
  /** Prints how many instances are wanted. */
  demand: optional(engineCommand),
  /** Prints the instances that may end. */
  retire: optional(engineCommand),
  /** The service in whose instance both commands run; default: this one. */
  run_in: optional(text('the name of a service in the same role, without the role', NAME)),
  /** Between two runs of `demand`. */
  interval: optional(seconds),
  /** Of one run of a command. */
  timeout: optional(seconds),
})
type AllFields = Read<typeof fields>
export type ScaleDocument = Pick<AllFields, 'min' | 'max' | 'target'> & Partial<AllFields>

/** The target is empty instead of absent, as in stored documents. */
function withEmptyTarget(value: unknown): unknown {
  return isTable(value) && 'demand' in value ? { target: {}, ...value } : value
}

function validateScale(given: AllFields): string | undefined {
  const { min, max, target, demand, run_in } = given
  if (min > max) return `has a min of ${min}, which is above its max of ${max}`
  const hasTarget = (target.cpu ?? target.mem) !== undefined
  if (demand !== undefined) {
    if (hasTarget) return 'has both target and demand: leave out one'
    const { downAfterMs, giveBackAfterMs = 0 } = timesOf(given)
    if (giveBackAfterMs > downAfterMs)
      return `has a give_back_after above its down_after of ${downAfterMs / 1000}s: make it shorter`
    return min === 0 && run_in === undefined
      ? 'has a min of 0, so demand needs another service to run in: name it in run_in'
      : undefined
  }
  const [needless] = (
    ['retire', 'run_in', 'interval', 'timeout', 'give_back_after'] as const
  ).filter((name) => given[name] !== undefined)
  if (needless !== undefined) return `has ${needless}, but no demand`
  if (min === 0) return 'has a min of 0, which needs demand: no instance would be left to measure'
  return hasTarget ? undefined : 'needs cpu or mem in its target'
}

export const scale: Field<ScaleDocument> = withRule(
  withShortForm(fields, withEmptyTarget),
  validateScale,
)

/** The full name of the service in whose instance `demand` and `retire` run. */
export function serviceToRunIn(name: string, scale: ScaleDocument | undefined): string {
  return scale?.run_in === undefined ? name : qualifyName(scale.run_in, roleOfName(name))
}

/** With their defaults, which are not stored, so that stored documents stay equal. */
export function timesOf(scale: ScaleDocument) {
  const { demand, down_after, give_back_after, interval = 5, timeout = 60 } = scale
  return {
    giveBackAfterMs: give_back_after === undefined ? undefined : give_back_after * 1000,
    downAfterMs: (down_after ?? (demand === undefined ? 300 : 60)) * 1000,
    intervalMs: interval * 1000,
    timeoutMs: timeout * 1000,
  }
}
