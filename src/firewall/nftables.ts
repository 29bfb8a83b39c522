/** Reads the output of `nft list`, with or without handles. Pure. */
import {
  type Chain,
  type Condition,
  OWN_PREFIX,
  otherCondition,
  type Rule,
  type Table,
  type Verdict,
} from './ruleset.ts'

/** The elements of named sets and maps, by `@name`. */
type Sets = ReadonlyMap<string, readonly string[]>

const subjects: ReadonlyArray<readonly [RegExp, Condition['on']]> = [
  [/dport$/, 'port'],
  [/iif/, 'device'],
  [/saddr$/, 'source'],
  [/daddr$/, 'destination'],
  [/state$/, 'state'],
  [/./, 'protocol'],
]

const SUBJECT =
  '(?:tcp|udp|th) dport|meta l4proto|ip protocol|ip6 nexthdr|(?:meta )?iif(?:name)?|ip6? [sd]addr|ct state'
const VALUE = String.raw`\{[^}]*\}|"[^"]*"|[^\s.]\S*`
/** A part of a concatenation is not one. */
const CONDITION = new RegExp(String.raw`(?<!\S|\. )(${SUBJECT}) (!= )?(${VALUE})`, 'g')
const VERDICT_MAP = new RegExp(String.raw`^(.*?)(?<!\S|\. )(${SUBJECT}) vmap (${VALUE})$`)
const VERDICT = /(?<!\S)(?:(accept|drop|return)|(reject)(?: with .*)?|(jump|goto) (\S+))$/
/** They decide nothing, or hold for the first packet of any connection to this host. */
const NEEDLESS =
  /(?<!\S)(?:comment "[^"]*"|counter(?: name \S+)?|log(?: (?:prefix "[^"]*"|flags (?:tcp|ip) \S+|(?:level|flags|group|snaplen|queue-threshold) \S+))*|fib daddr type local|tcp flags syn \/ \S+)(?!\S)/g

/** Without Meseta's own. */
export function nftablesTables(listed: string): Table[] {
  return [...listed.matchAll(/^table (\w+) (\S+) \{.*?^\}/gms)]
    .filter(([, , name]) => !name?.startsWith(OWN_PREFIX))
    .map(([text, family = '', name = '']) => {
      const sets = setsIn(text)
      const chains = [...text.matchAll(/^\tchain (\S+) \{[^\n]*\n(.*?)^\t\}/gms)].map(
        ([, chain = '', body = '']) => chainOf(chain, body, sets),
      )
      return { tool: 'nftables', family, name, chains }
    })
}

/** Whether iptables keeps its rules in this chain, provided that it can read the table. */
export function isOfIptables(table: Pick<Table, 'family' | 'name'>, chain: string): boolean {
  return table.family !== 'inet' && table.name === 'filter' && /^(?:INPUT|FORWARD)$/.test(chain)
}

function setsIn(table: string): Sets {
  const sets = [...table.matchAll(/^\t(?:set|map) (\S+) \{(.*?)^\t\}/gms)]
  return new Map(
    sets.flatMap(([, name, body = '']) => {
      const [, elements] = /elements = (\{.*\})/s.exec(body) ?? []
      return elements === undefined ? [] : [[`@${name}`, valuesOf(elements)] as const]
    }),
  )
}

function chainOf(name: string, body: string, sets: Sets): Chain {
  const [, hook, policy] = /^\t\ttype filter hook (\w+) .*?(?:policy (\w+);)?$/m.exec(body) ?? []
  const lines = body.split('\n').filter((line) => /^\t\t(?!type |comment )\S/.test(line))
  return { name, hook, policy, rules: lines.flatMap((line) => rulesOf(line, sets)) }
}

/** A map of verdicts counts as one rule for each of its elements. */
function rulesOf(line: string, sets: Sets): Rule[] {
  const [, listed = '', handle] = /^\t\t(.*?)(?: # handle (\d+))?$/.exec(line) ?? []
  const text = listed.replaceAll(/(?<=\bcounter) packets \d+ bytes \d+/g, '')
  const bare = text.replaceAll(NEEDLESS, '').trim()
  const [, before, subject, map] = VERDICT_MAP.exec(bare) ?? []
  const statements =
    map === undefined
      ? [bare]
      : valuesOf(map, sets).map((each) => `${before}${subject} ${each.replace(' : ', ' ')}`)
  return statements.map((statement) => ({
    text,
    handle,
    conditions: conditionsOf(statement.replace(VERDICT, ''), sets),
    verdict: verdictOf(statement),
  }))
}

function conditionsOf(statement: string, sets: Sets): Condition[] {
  const known = [...statement.matchAll(CONDITION)].flatMap(
    ([, subject = '', negation, value = '']): Condition[] => {
      const [, on = 'other'] = subjects.find(([pattern]) => pattern.test(subject)) ?? []
      const values = valuesOf(value, sets).map((each) => each.replace(/^"(.*?)".*| .*/s, '$1'))
      const protocols = /^(?:tcp|udp)/.exec(subject) ?? []
      return [
        ...protocols.map(
          (each): Condition => ({ on: 'protocol', values: [each], isNegated: false }),
        ),
        { on, values, isNegated: negation !== undefined },
      ]
    },
  )
  return statement.replaceAll(CONDITION, '').trim() === '' ? known : [...known, otherCondition]
}

function valuesOf(value: string, sets?: Sets): readonly string[] {
  const elements = value.replaceAll(/^\{|\}$/g, '').split(',')
  return sets?.get(value) ?? elements.map((each) => each.trim())
}

function verdictOf(statement: string): Verdict | undefined {
  const [, plain, reject, leading, chain] = VERDICT.exec(statement) ?? []
  if (chain !== undefined) return { type: leading as 'jump' | 'goto', chain }
  const type = (plain ?? reject) as 'accept' | 'drop' | 'return' | 'reject' | undefined
  return type && { type }
}
