/** The rules of a host's firewall, in one form for iptables and nftables. `doctor` and the agent both read this. Pure. */

export interface Table {
  readonly tool: 'iptables' | 'nftables'
  readonly family: string
  readonly name: string
  readonly chains: readonly Chain[]
}

export interface Chain {
  readonly name: string
  /** In lower case. Absent if only other chains lead to it. */
  readonly hook?: string | undefined
  /** In lower case. */
  readonly policy?: string | undefined
  readonly rules: readonly Rule[]
}

export interface Rule {
  /** As its tool lists it, without counts of packets. */
  readonly text: string
  readonly handle?: string | undefined
  /** A packet must meet all of them. */
  readonly conditions: readonly Condition[]
  /** Absent if it only logs or counts. */
  readonly verdict?: Verdict | undefined
}

export interface Condition {
  /** `port` is the destination's, `device` the one of arrival, and `other` all that is not understood. */
  readonly on: 'protocol' | 'port' | 'device' | 'source' | 'destination' | 'state' | 'other'
  /** Any of them, as nft writes them: `tcp`, `80-90`, `wg*`, `10.0.0.0/24`, `new`, or `@name` for an unknown set. */
  readonly values: readonly string[]
  readonly isNegated: boolean
}

export type Verdict =
  | { readonly type: 'accept' | 'drop' | 'reject' | 'return' }
  | { readonly type: 'jump' | 'goto'; readonly chain: string }

export const otherCondition: Condition = { on: 'other', values: [], isNegated: false }

/** Begins the names of Meseta's tables, and the comments of its rules. */
export const OWN_PREFIX = 'meseta_'

/** ufw begins the end of a chain with this one, which logs all that is left. */
const UFW_END = /^ufw6?-after-logging-/

export function refuses({ verdict }: Rule): boolean {
  return verdict?.type === 'drop' || verdict?.type === 'reject'
}

/** The chain to which a rule leads. iptables writes a target such as LOG in the same way. */
export function targetOf({ verdict }: Rule, { chains }: Table): Chain | undefined {
  return verdict && 'chain' in verdict
    ? chains.find(({ name }) => name === verdict.chain)
    : undefined
}

/** Whether a chain refuses the new connections that none of its rules accepts. */
export function refusesByDefault(chain: Chain, table: Table): boolean {
  return chain.policy === 'drop' || chain.rules.some((rule) => refusesAll(rule, table))
}

/** The rule with which a chain begins to deal with all that is left. */
export function closingRule({ rules }: Chain, table: Table): Rule | undefined {
  const foreign = rules.filter(({ text }) => !text.includes(OWN_PREFIX))
  const isOfUfw = ({ verdict }: Rule) => verdict?.type === 'jump' && UFW_END.test(verdict.chain)
  let at = foreign.findIndex((rule) => refusesAll(rule, table) || isOfUfw(rule))
  while (rejectsProtocol(foreign[at - 1])) at--
  return foreign[at]
}

/** By itself, or through a chain that does nothing else but log. The kernel allows no loop of chains. */
function refusesAll(rule: Rule, table: Table): boolean {
  if (!rule.conditions.every(holdsForNew)) return false
  const first = targetOf(rule, table)?.rules.find(
    (each) => decides(each, table) && !rejectsProtocol(each),
  )
  return first === undefined ? refuses(rule) : refusesAll(first, table)
}

function decides(rule: Rule, table: Table): boolean {
  const { verdict } = rule
  return verdict !== undefined && (!('chain' in verdict) || targetOf(rule, table) !== undefined)
}

function holdsForNew({ on, values, isNegated }: Condition): boolean {
  return on === 'state' && values.includes('new') !== isNegated
}

/** Right before the end, such a rule only chooses how a protocol is refused. */
function rejectsProtocol(rule: Rule | undefined): boolean {
  if (rule?.verdict?.type !== 'reject' || rule.conditions.length === 0) return false
  return rule.conditions.every(({ on }) => on === 'protocol')
}
