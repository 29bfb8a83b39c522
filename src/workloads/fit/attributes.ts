/** Matches the attributes of agents against `place` of a document, and against `--attribute`. */
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import { literalPattern } from '../../base/input/regex.ts'
import { equalAttributes, formatValue, parseAttributes } from '../../resources/index.ts'

type Described = Pick<AgentInfo, 'hostname' | 'attributes' | 'domain'>

/** The value for an agent or its offer. Every agent has `host`, and one in a fault domain `region` and `zone`. */
export function attributeOf(
  { hostname, attributes, domain }: Described,
  attribute: string,
): string | undefined {
  if (attribute === 'host') return hostname
  const named = attributes?.findLast(({ name }) => name === attribute)
  if (named !== undefined) return formatValue(named)
  return attribute === 'region' || attribute === 'zone'
    ? domain?.fault_domain?.[attribute].name
    : undefined
}

/** The values of these attributes, by which the tasks on an agent are counted. */
export function placesOf(names: readonly string[], agent: Described): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, attributeOf(agent, name) ?? '']))
}

/** Whether an attribute matches `wanted`, in the notation of `--attributes`: `site:Bad Homburg`. */
export function hasAttribute(agent: Described, wanted: string): boolean {
  const parsed = parseAttributes(wanted)
  return (
    parsed.ok &&
    parsed.value.every(
      (each) =>
        agent.attributes?.some((attribute) => equalAttributes([attribute], [each])) ||
        attributeOf(agent, each.name) === formatValue(each),
    )
  )
}

/** The wanted attributes as patterns for the master. It compares only text, takes `host` for the host name, and knows no fault domains. */
export function attributePatterns(wanted: readonly string[]): Record<string, string> {
  const parsed = parseAttributes(wanted.join(';'))
  return Object.fromEntries(
    (parsed.ok ? parsed.value : []).flatMap(({ name, text }) =>
      text === undefined || ['host', 'region', 'zone'].includes(name)
        ? []
        : [[name, literalPattern(text.value)]],
    ),
  )
}
