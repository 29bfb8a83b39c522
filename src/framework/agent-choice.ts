/**
 * The agents that suit a task. The master compares only attributes that are texts, as Mesos does,
 * so the framework must judge each offer again.
 */
import { inspect } from 'node:util'
import type { AttributeConstraint } from '../../protocol/v1/framework.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import type { Pattern } from '../base/input/regex.ts'
import { attributePattern } from '../resources/attribute-pattern.ts'
import { formatScalar } from '../resources/scalar.ts'
import { formatValue } from '../resources/value-text.ts'

/** A regular expression in RE2's syntax for the whole value, or a number. */
export type AttributePattern = string | number

export interface AgentChoice {
  /** Only agents whose attributes match. `host` is the host name: `{ rack: 'r7', host: 'db.*' }`. */
  readonly on?: Readonly<Record<string, AttributePattern>>
  /** No agents with an attribute that matches one of its patterns: `{ host: ['db.*'] }`. */
  readonly notOn?: Readonly<Record<string, AttributePattern | readonly AttributePattern[]>>
  /** Only on this agent. */
  readonly agentId?: string
  /** Default: each role of the framework. */
  readonly role?: string
}

interface Condition {
  readonly name: string
  readonly regex: string
  readonly mustMatch: boolean
}

const COMPILED_MAX = 1000
/** Each offer meets the same few patterns. */
const compiled = new Map<string, Pattern>()

/** @throws TypeError */
export function checkAgentChoice(choice: AgentChoice): void {
  const { agentId = '' } = choice
  if (typeof agentId !== 'string')
    throw new TypeError(`the agentId of a need must be a text, not ${inspect(agentId)}`)
  for (const condition of conditionsOf(choice)) patternOf(condition)
}

/** What the offer lacks: `agent ID`, `role NAME` and `attribute NAME`. */
export function mismatches(offer: Offer, choice: AgentChoice): string[] {
  const { agentId, role } = choice
  const missing: string[] = []
  if (agentId !== undefined && agentId !== offer.agent_id.value) missing.push(`agent ${agentId}`)
  if (role !== undefined && role !== (offer.allocation_info?.role ?? role))
    missing.push(`role ${role}`)
  for (const condition of conditionsOf(choice)) {
    const text = textOf(offer, condition.name)
    const matches = text !== undefined && patternOf(condition)(text)
    if (matches !== condition.mustMatch) missing.push(`attribute ${condition.name}`)
  }
  return missing
}

export function constraintsOf(choice: AgentChoice): AttributeConstraint[] {
  return conditionsOf(choice).map(({ name, regex, mustMatch }) => ({
    selector: name === 'host' ? { pseudoattribute_type: 'HOSTNAME' } : { attribute_name: name },
    predicate: mustMatch ? { text_matches: { regex } } : { text_not_matches: { regex } },
  }))
}

function conditionsOf({ on, notOn }: AgentChoice): Condition[] {
  if (on === undefined && notOn === undefined) return []
  return [
    ...entriesOf('on', on).map(([name, pattern]) => conditionOf(name, pattern, true)),
    ...entriesOf('notOn', notOn).flatMap(([name, patterns]) =>
      [patterns].flat().map((pattern) => conditionOf(name, pattern, false)),
    ),
  ]
}

function entriesOf(field: string, patterns: object = {}): [string, unknown][] {
  if (Object.prototype.toString.call(patterns) === '[object Object]')
    return Object.entries(patterns)
  throw new TypeError(
    `the ${field} of a need must map attributes to patterns, not ${inspect(patterns)}`,
  )
}

function conditionOf(name: string, pattern: unknown, mustMatch: boolean): Condition {
  if (typeof pattern === 'string') return { name, regex: pattern, mustMatch }
  if (typeof pattern === 'number' && Number.isFinite(pattern))
    return { name, regex: formatScalar(pattern).replace('.', '\\.'), mustMatch }
  throw new TypeError(`the pattern for ${name} must be a text or a number, not ${inspect(pattern)}`)
}

function patternOf({ name, regex }: Condition): Pattern {
  const known = compiled.get(regex)
  if (known !== undefined) return known
  const pattern = attributePattern(regex)
  if (!pattern.ok) throw new TypeError(`the pattern for ${name} is invalid: ${pattern.error}`)
  if (compiled.size >= COMPILED_MAX) compiled.clear()
  compiled.set(regex, pattern.value)
  return pattern.value
}

/** Of two attributes with one name, the first counts, as it does for the master. */
function textOf({ hostname, attributes = [] }: Offer, name: string): string | undefined {
  if (name === 'host') return hostname
  const attribute = attributes.find((each) => each.name === name)
  return attribute && formatValue(attribute)
}
