/** Names of the variables that tell tasks about ports. Pure. */
import type { TaskRecord } from './task-records.ts'

/** `PREFIX_PORT` for the first port, and `PREFIX_PORT_HTTP` by name. */
export function hostPortVariables(
  prefix: string,
  { ports }: Pick<TaskRecord, 'ports'>,
): Record<string, string> {
  const named = Object.entries(ports).map(([name, port]) => [`_${variablePart(name)}`, port])
  const all = [...named.slice(0, 1).map(([, port]) => ['', port]), ...named]
  return Object.fromEntries(all.map(([suffix, port]) => [`${prefix}_PORT${suffix}`, String(port)]))
}

export function variablePart(name: string): string {
  return name.toUpperCase().replaceAll('-', '_')
}
