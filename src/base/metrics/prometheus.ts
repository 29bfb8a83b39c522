/** Prometheus' text format. */

export interface Sample {
  readonly value: number
  readonly labels?: Readonly<Record<string, string>>
  /** Follows the family's name: `_count`. */
  readonly suffix?: string
}

/** All samples of one name. */
export interface Family {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'summary' | 'histogram'
  /** A sentence. */
  readonly help: string
  readonly samples: readonly Sample[]
}

export const expositionType = 'text/plain; version=0.0.4; charset=utf-8'

/** Families without a sample are left out. */
export function exposition(families: readonly Family[]): string {
  return families
    .filter(({ samples }) => samples.length > 0)
    .map(({ name, type, help, samples }) => {
      const lines = samples.map(
        ({ suffix = '', labels = {}, value }) => `${name}${suffix}${labelText(labels)} ${value}\n`,
      )
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`
    })
    .join('')
}

function labelText(labels: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value)}"`)
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}

function escaped(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')
}

/** A family with one value. */
export function single(
  type: 'counter' | 'gauge',
  name: string,
  help: string,
  value: number | undefined,
): Family {
  return { name, type, help, samples: value === undefined ? [] : [{ value }] }
}

/** A family with one sample for each value of a label. Undefined values are left out. */
export function byLabel(
  type: 'counter' | 'gauge',
  name: string,
  help: string,
  label: string,
  values: Readonly<Record<string, number | undefined>>,
): Family {
  const samples = Object.entries(values).flatMap(([each, value]) =>
    value === undefined ? [] : [{ labels: { [label]: each }, value }],
  )
  return { name, type, help, samples }
}
