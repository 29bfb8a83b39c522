/** Reads the output of iptables-save, and of `iptables -S`. Pure. */
import { type Condition, otherCondition, type Rule, type Table, type Verdict } from './ruleset.ts'

export type Family = 'ip' | 'ip6'

export const iptablesProgram = { ip: 'iptables', ip6: 'ip6tables' } as const

const subjects: Readonly<Record<string, Condition['on']>> = {
  '-p': 'protocol',
  '-i': 'device',
  '-s': 'source',
  '-d': 'destination',
  '--dport': 'port',
  '--dports': 'port',
  '--ctstate': 'state',
  '--state': 'state',
}

/** They hold for the first packet of any connection to this host. */
const needless = /^(?:-m |--comment |--dst-type LOCAL$|--tcp-flags \S+ SYN$)/

/** iptables shows no rule of a table in which nft has written one that it does not understand. */
export function isNative(table: string, saved: string): boolean {
  return saved.includes(`# Table \`${table}' is incompatible`)
}

/** @param listed the output for all tables, or for this one alone */
export function iptablesTable(name: string, listed: string, family: Family = 'ip'): Table {
  const section = /^\*/m.test(listed)
    ? (new RegExp(`^\\*${name}\n(.*?)^COMMIT`, 'ms').exec(listed)?.[1] ?? '')
    : listed
  const policies = new Map<string, string | undefined>()
  const rules = new Map<string, Rule[]>()
  for (const line of section.split('\n')) {
    const [, chain, policy] = /^(?::|-P |-A )(\S+)(?: (ACCEPT|DROP)\b)?/.exec(line) ?? []
    if (chain === undefined) continue
    const own = rules.getOrInsertComputed(chain, () => [])
    if (line.startsWith('-A ')) own.push(ruleOf(line))
    else policies.set(chain, policy?.toLowerCase())
  }
  const chains = [...rules].map(([chain, own]) => ({
    name: chain,
    hook: /^(?:INPUT|FORWARD)$/.test(chain) ? chain.toLowerCase() : undefined,
    policy: policies.get(chain),
    rules: own,
  }))
  return { tool: 'iptables', family, name, chains }
}

function ruleOf(text: string): Rule {
  const unquoted = text.replaceAll(/"(?:[^"\\]|\\.)*"/g, 'text')
  const [, matches = '', option, target] = /^-A \S+(.*?)(?: -([jg]) (\S+).*)?$/.exec(unquoted) ?? []
  const conditions = [...matches.matchAll(/ (! )?(-\S+(?: [^-!\s]\S*)*)/g)].flatMap(
    ([, negation, words = '']) => conditionsOf(words, negation !== undefined),
  )
  return { text, conditions, verdict: target ? verdictOf(target, option === 'g') : undefined }
}

/** @param words an option with its arguments */
function conditionsOf(words: string, isNegated: boolean): Condition[] {
  if (needless.test(words) && !isNegated) return []
  const [option = '', value = '', side] = words.split(' ')
  if (option === '--match-set' && side === 'src')
    return [{ on: 'source', values: [`@${value}`], isNegated }]
  const on = subjects[option]
  if (on === undefined) return [otherCondition]
  const values = value.split(',').map((each) => {
    if (on === 'device') return each.replace(/\+$/, '*')
    return on === 'port' ? each.replace(':', '-') : each.toLowerCase()
  })
  return [{ on, values, isNegated }]
}

function verdictOf(target: string, isGoto: boolean): Verdict {
  const type = (['accept', 'drop', 'reject', 'return'] as const).find(
    (each) => each.toUpperCase() === target,
  )
  return type === undefined ? { type: isGoto ? 'goto' : 'jump', chain: target } : { type }
}
