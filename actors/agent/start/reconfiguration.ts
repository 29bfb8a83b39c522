/** Which changes of its settings an agent survives with its id and its tasks. */
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { Attribute, Resource } from '../../../protocol/v1/resources.ts'
import {
  contains,
  equalAttributes,
  formatAttributes,
  formatFaultDomain,
  formatResources,
  resources,
} from '../../../src/resources/index.ts'
import { containsRanges } from '../../../src/resources/ranges.ts'

/**
 * Why the agent cannot continue with its old id; undefined if it can. Tasks were placed by what it
 * had, so it may only gain, and with the policy `equal` not even that.
 * @param measured names of the resources and attributes that are detected, and so may change freely
 */
export function differenceOf(
  before: AgentInfo,
  now: AgentInfo,
  measured: ReadonlySet<string>,
  policy: 'additive' | 'equal' = 'additive',
): string | undefined {
  if (before.hostname !== now.hostname) {
    return `its hostname changed from ${before.hostname} to ${now.hostname}`
  }
  const isAdditive = policy === 'additive'
  const rule = isAdditive ? '; it can only gain them' : ''
  const configured = ({ resources: list = [] }: AgentInfo) =>
    resources(list.filter((resource) => !measured.has(resource.name) && !isPortZero(resource)))
  const had = configured(before)
  const has = configured(now)
  const hadText = formatResources(had)
  const hasText = formatResources(has)
  const isSame = hadText.replaceAll(' ', '') === hasText.replaceAll(' ', '')
  if (!isSame && !(isAdditive && contains(has, had)))
    return `its resources changed from ${hadText} to ${hasText}${rule}`
  const given = ({ attributes = [] }: AgentInfo) =>
    attributes.filter(({ name }) => !measured.has(name))
  const oldAttributes = given(before)
  const newAttributes = given(now)
  const areKept = isAdditive ? keepsAttributes : equalAttributes
  if (!areKept(oldAttributes.map(withoutSpaces), newAttributes.map(withoutSpaces))) {
    return `its attributes changed from '${formatAttributes(oldAttributes)}' to '${formatAttributes(newAttributes)}'${rule}`
  }
  const was = formatFaultDomain(before.domain)
  const is = formatFaultDomain(now.domain)
  if (was !== is) return `its fault domain changed from '${was}' to '${is}'`
  return undefined
}

/** Each attribute keeps its value, but ranges and sets may grow. */
function keepsAttributes(before: readonly Attribute[], now: readonly Attribute[]): boolean {
  const covers = (next: Attribute, old: Attribute) => {
    if (next.name !== old.name || next.type !== old.type) return false
    if (old.type === 'RANGES')
      return containsRanges(next.ranges?.range ?? [], old.ranges?.range ?? [])
    if (old.type === 'SET')
      return (old.set?.item ?? []).every((item) => next.set?.item?.includes(item))
    return equalAttributes([old], [next])
  }
  return before.every((old) => now.some((next) => covers(next, old)))
}

/** An old checkpoint has texts without their spaces, so differences in spaces do not count. */
function withoutSpaces({ text, ...rest }: Attribute): Attribute {
  return text === undefined ? rest : { ...rest, text: { value: text.value.replaceAll(' ', '') } }
}

/** An old checkpoint has the port 0 for `ports:0`, which means no ports. */
function isPortZero({ name, ranges }: Resource): boolean {
  return name === 'ports' && ranges?.range?.every(({ end }) => end === 0) === true
}
