/**
 * The documents of services, which should always run, and jobs, which should end:
 *
 * [service.web]
 * command = "python3 -m http.server $PORT"
 * count = 3
 * ports = ["http"]
 *
 * Sizes are converted to MB, and durations to seconds.
 */
import { mapOf, type Read, table, withDefault } from './fields.ts'
import { job } from './job-spec.ts'
import { service } from './service-spec.ts'
import { NAME, NAME_TAKES } from './task-spec.ts'

export * from './job-spec.ts'
export * from './service-spec.ts'
export {
  type HealthDocument,
  NAME,
  NAME_TAKES,
  type Place,
  template,
  validateTemplate,
} from './task-spec.ts'

/** A file: services and jobs by name. */
export const work = table({
  service: withDefault(mapOf(service, { takes: NAME_TAKES, key: NAME }), {}),
  job: withDefault(mapOf(job, { takes: NAME_TAKES, key: NAME }), {}),
})
export type WorkloadDocuments = Read<typeof work>
