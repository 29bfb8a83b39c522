/** Where the tasks of a service or job may run. */
import { flag, integer, mapOf, optional, type Read, table, text, withDefault } from './fields.ts'
import { LABEL, LABEL_TAKES } from './storage.ts'
import { patterns, RULES_MAX } from './traffic.ts'

const fields = table({
  /** Attribute over whose values the tasks are spread. Every agent has `host`. */
  spread: withDefault(text('the name of an attribute'), 'host'),
  on: withDefault(patterns(), {}),
  not_on: withDefault(patterns(), {}),
  max_per: withDefault(mapOf(integer(1), { most: RULES_MAX }), {}),
  /** All services and jobs of a role with this value run on one host. */
  same_host: optional(text(LABEL_TAKES, LABEL)),
  /** False: an instance may leave the host whose paths it has written to. */
  sticky: optional(flag()),
})

export type Place = Omit<Read<typeof fields>, 'same_host' | 'sticky'> & {
  readonly sticky?: boolean | undefined
  readonly same_host?: string | undefined
}
export const place = withDefault<Place>(fields, { spread: 'host', on: {}, not_on: {}, max_per: {} })
