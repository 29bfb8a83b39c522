/**
 * Offer constraints say which agents may be offered to a framework, by attribute, host name, region
 * or zone. This file compiles constraints into an `Admission`: a function that tests an agent. The
 * rules are those of Mesos.
 */

import type { AttributeConstraint, OfferConstraints } from '../../../protocol/v1/framework.ts'
import type { Attribute } from '../../../protocol/v1/resources.ts'
import { compilePattern } from '../../../src/base/input/regex.ts'
import type { Admission, Agent } from '../model.ts'

/** The operand of a predicate: text, an absent attribute, or an attribute of another type. */
type Value = string | typeof ABSENT | typeof NOT_TEXT
const ABSENT = Symbol('absent')
const NOT_TEXT = Symbol('not text')

/**
 * The constraints of one role; undefined if the role has none. Groups are alternatives, and within
 * a group all constraints must hold. The groups [rack = a, ssd exists] and [rack = b] admit the
 * agents of rack a that have an SSD, and all agents of rack b.
 */
export function admissionOf(
  constraints: OfferConstraints | undefined,
  role: string,
): Admission | undefined {
  const groups = constraints?.role_constraints?.[role]?.groups
  if (groups === undefined) return undefined
  const tests = groups.map((group) => (group.attribute_constraints ?? []).map(testOf))
  return remembered((agent) => tests.some((group) => group.every((test) => test(agent))))
}

/** The test for a request: the agent must have this id, if given, and meet all constraints. */
export function admissionTo(
  id: string | undefined,
  constraints: readonly AttributeConstraint[],
): Admission | undefined {
  if (id !== undefined) {
    const meets = admissionTo(undefined, constraints)
    return (agent) => agent.id === id && (meets === undefined || meets(agent))
  }
  const tests = constraints.map(testOf)
  return tests.length === 0 ? undefined : remembered((agent) => tests.every((test) => test(agent)))
}

/** For people: `rack r7, no ssd`. */
export function constraintsText(constraints: readonly AttributeConstraint[]): string {
  const textOf = ({ selector, predicate }: AttributeConstraint) => {
    const name = selector.attribute_name ?? selector.pseudoattribute_type?.toLowerCase()
    const wanted = predicate.text_equals?.value ?? predicate.text_matches?.regex
    const unwanted = predicate.text_not_equals?.value ?? predicate.text_not_matches?.regex
    if (wanted !== undefined) return `${name} ${wanted}`
    if (unwanted !== undefined) return `${name} other than ${unwanted}`
    return predicate.exists ? `${name}` : `no ${name}`
  }
  return constraints.map(textOf).join(', ')
}

/**
 * Caches the result for each agent until the agent gets new attributes. The host name, region and
 * zone of an agent never change.
 */
function remembered(test: Admission): Admission {
  const verdicts = new WeakMap<Agent, { attributes: readonly Attribute[]; admitted: boolean }>()
  return (agent) => {
    const known = verdicts.get(agent)
    if (known?.attributes === agent.attributes) return known.admitted
    const admitted = test(agent)
    verdicts.set(agent, { attributes: agent.attributes, admitted })
    return admitted
  }
}

function testOf({ selector, predicate }: AttributeConstraint): Admission {
  const select = selectorOf(selector)
  const holds = predicateOf(predicate)
  return (agent) => holds(select(agent))
}

function selectorOf(selector: AttributeConstraint['selector']): (agent: Agent) => Value {
  switch (selector.pseudoattribute_type) {
    case 'HOSTNAME':
      return (agent) => agent.hostname
    case 'REGION':
      return (agent) => agent.domain?.fault_domain?.region.name ?? ABSENT
    case 'ZONE':
      return (agent) => agent.domain?.fault_domain?.zone.name ?? ABSENT
    default:
      return (agent) => {
        const found = agent.attributes.find(({ name }) => name === selector.attribute_name)
        if (found === undefined) return ABSENT
        return found.type === 'TEXT' ? (found.text?.value ?? '') : NOT_TEXT
      }
  }
}

/**
 * An attribute that is not text satisfies every text predicate, so the framework gets the offer and
 * can judge it. An absent attribute satisfies only the negated predicates. So `rack = a` admits an
 * agent whose `rack` is the number 3, but not an agent without `rack`.
 */
function predicateOf(predicate: AttributeConstraint['predicate']): (value: Value) => boolean {
  const { text_equals, text_not_equals, text_matches, text_not_matches } = predicate
  if (predicate.exists) return (value) => value !== ABSENT
  if (predicate.not_exists) return (value) => value === ABSENT
  if (text_equals) return (value) => value === NOT_TEXT || value === text_equals.value
  if (text_not_equals) return (value) => value === NOT_TEXT || value !== text_not_equals.value
  const regex = text_matches?.regex ?? text_not_matches?.regex
  const pattern = regex === undefined ? undefined : compilePattern(regex)
  // The master refuses an invalid pattern. If such a pattern gets here anyway, no agent matches.
  if (!pattern?.ok) return () => false
  const wanted = text_matches !== undefined
  return (value) => {
    if (value === NOT_TEXT) return true
    return typeof value === 'string' ? pattern.value(value) === wanted : !wanted
  }
}
