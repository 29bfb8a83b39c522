/** Which agents could run a task now, and what the others lack: `meseta run --plan`. Pure. */

import type { Attribute } from '../../../protocol/v1/resources.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import type { Request } from '../../framework/index.ts'
import { literalPattern } from '../../input/regex.ts'
import { equalAttributes, parseAttributes } from '../../resources/index.ts'
import { amountsOf, amountText, revocableAmountsOf } from '../../terminal/amounts.ts'

/** Requirements of a task other than resources. */
export interface Requirements {
  readonly request: Request
  /** Each must be one of the agent's, in the notation of `--attributes`: `rack:r7`. */
  readonly attributes: readonly string[]
}

/** The result for one agent. */
export interface Verdict {
  readonly agentId: string
  readonly hostname: string
  /** How many such tasks it could run at the same time. */
  readonly fits: number
  /** One sentence for each requirement that the agent does not meet. Empty if it meets all. */
  readonly lacks: readonly string[]
}

const dimensions = ['cpus', 'mem', 'disk', 'gpus'] as const

/**
 * Checks the resources that are neither used nor offered to a framework. Reservations of other
 * roles count as free.
 */
export function checkFit(agent: AgentState, { request, attributes }: Requirements): Verdict {
  const total = amountsOf(agent.total_resources)
  const used = amountsOf(agent.allocated_resources)
  const offered = amountsOf(agent.offered_resources)
  const lent = revocableAmountsOf(request.revocable === true ? agent.total_resources : [])
  const lentOut = [agent.allocated_resources, agent.offered_resources].map(revocableAmountsOf)
  const lacks: string[] = []
  let fits = Number.POSITIVE_INFINITY
  if (!agent.active) lacks.push('the agent is not active')
  for (const name of dimensions) {
    const wanted = Math.round((request[name] ?? 0) * 1000)
    if (wanted === 0) continue
    const held = offered.get(name) ?? 0
    const free = Math.max(0, (total.get(name) ?? 0) - (used.get(name) ?? 0) - held)
    // A task has either revocable or non-revocable resources of a name, never both.
    const lentFree = lentOut.reduce((left, out) => left - (out.get(name) ?? 0), lent.get(name) ?? 0)
    const places = Math.floor(free / wanted) + Math.max(0, Math.floor(lentFree / wanted))
    fits = Math.min(fits, places)
    if (places > 0) continue
    const text = (millis: number) => amountText(name, millis)
    const also = held > 0 ? `, ${text(held)} offered to others` : ''
    lacks.push(
      `${name}: wants ${text(wanted)}, ${text(free)} of ${text(total.get(name) ?? 0)} free${also}`,
    )
  }
  for (const attribute of attributes) {
    if (!hasAttribute(agent.agent_info.attributes ?? [], attribute)) {
      lacks.push(`attribute: wants ${attribute}`)
    }
  }
  return {
    agentId: agent.agent_info.id?.value ?? '',
    hostname: agent.agent_info.hostname,
    fits: lacks.length > 0 ? 0 : Math.max(0, fits),
    lacks,
  }
}

/** Whether an attribute matches `wanted`, in the notation of `--attributes`: `site:Bad Homburg`. */
export function hasAttribute(attributes: readonly Attribute[], wanted: string): boolean {
  const parsed = parseAttributes(wanted)
  return (
    parsed.ok &&
    parsed.value.every((each) =>
      attributes.some((attribute) => equalAttributes([attribute], [each])),
    )
  )
}

/** The wanted attributes as patterns for the master, which compares only text and takes `host` for the host name. */
export function attributePatterns(wanted: readonly string[]): Record<string, string> {
  const parsed = parseAttributes(wanted.join(';'))
  return Object.fromEntries(
    (parsed.ok ? parsed.value : []).flatMap(({ name, text }) =>
      text === undefined || name === 'host' ? [] : [[name, literalPattern(text.value)]],
    ),
  )
}
