/** Converts the constraints of Marathon and Chronos to the field `place`. All of them must hold. */

export type Constraint = readonly [field: string, operator: string, value?: string | null]

export interface ConvertedConstraints {
  readonly place: Readonly<Record<string, unknown>>
  readonly notes: readonly string[]
}

/** Their names for what every agent has. */
const names: Readonly<Record<string, string>> = {
  hostname: 'host',
  '@hostname': 'host',
  '@region': 'region',
  '@zone': 'zone',
}

export function placeFrom(constraints: readonly Constraint[]): ConvertedConstraints {
  const notes: string[] = []
  const on = new Map<string, string>()
  const notOn = new Map<string, string[]>()
  const maxPer = new Map<string, number>()
  let spread: string | undefined
  const limit = (name: string, most: number) =>
    maxPer.set(name, Math.min(most, maxPer.get(name) ?? most))
  const require = (name: string, pattern: string) => {
    const other = on.get(name) ?? pattern
    on.set(name, other)
    if (other !== pattern)
      notes.push(
        `constraints: ${name} must match ${other} and ${pattern}: combine them in one pattern`,
      )
  }
  for (const [field, operator, given] of constraints) {
    const name = names[field] ?? field
    const value = given ?? ''
    if (operator === 'UNIQUE') limit(name, 1)
    else if (operator === 'MAX_PER') limit(name, Number(value))
    else if (operator === 'LIKE') require(name, value)
    else if (operator === 'UNLIKE') notOn.set(name, [...(notOn.get(name) ?? []), value])
    else if (['IS', 'EQUALS'].includes(operator) || (operator === 'CLUSTER' && value))
      require(name, exactly(value))
    else if (operator === 'GROUP_BY') {
      if (spread !== undefined && spread !== name)
        notes.push(`constraints: instances are spread over ${spread}, and not also over ${name}`)
      spread ??= name
    } else
      notes.push(`the constraint ${field} ${operator} is not converted: use place.on with a value`)
  }
  const place = {
    ...(spread !== undefined && { spread }),
    ...(on.size > 0 && { on: Object.fromEntries(on) }),
    ...(notOn.size > 0 && {
      not_on: Object.fromEntries([...notOn].map(([name, patterns]) => [name, anyOf(patterns)])),
    }),
    ...(maxPer.size > 0 && { max_per: Object.fromEntries(maxPer) }),
  }
  return { place, notes }
}

/** A pattern that matches only this text. */
function exactly(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')
}

/** Flags such as `(?i)` apply to the rest of a pattern, so those patterns need a group. */
function anyOf(patterns: readonly string[]): string {
  if (patterns.length === 1) return patterns[0] as string
  return patterns.map((each) => (each.includes('(?') ? `(?:${each})` : each)).join('|')
}
