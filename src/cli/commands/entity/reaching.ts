/** How the verbs of `meseta entity` reach a service, and show its values. */
import { runsUnbundled } from '../../../cluster/entities.ts'
import { type Reach, type ServiceOptions, withActors } from '../../../cluster/service-actors.ts'
import { connectionSettings, outputSettings } from '../../../settings/shared-settings.ts'
import type { Outcome } from '../../options/command.ts'

export const shared = { ...connectionSettings, ...outputSettings }

export function reaching(options: ServiceOptions, use: (reach: Reach) => Outcome): Outcome {
  return runsUnbundled() ?? withActors(options, use)
}

/** Converts the values that `renderJson` would show as empty objects. */
export function jsonOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  if (value instanceof Date) return value.toJSON()
  if (value instanceof Error) {
    const { name, message, code, ...fields } = value as Error & { code?: unknown }
    return jsonOf({ name, message, code, ...fields })
  }
  if (value instanceof Map && [...value.keys()].every((key) => typeof key === 'string'))
    return jsonOf(Object.fromEntries(value))
  if (Symbol.iterator in value)
    return Array.from(value as Iterable<unknown>, (item) => jsonOf(item) ?? null)
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, jsonOf(field)]))
}
