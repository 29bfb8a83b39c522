/** Services and jobs, as their scheduler reports them. */
import type { JobState, ServiceState } from '../../../protocol/work/index.ts'
import { entityFamilies } from '../../../src/base/metrics/entity-families.ts'
import type { Family, Sample } from '../../../src/base/metrics/prometheus.ts'

/** Ends of a run. Those that have not happened yet are 0, so that an increase can be seen. */
const outcomes = ['finished', 'failed', 'missed', 'skipped', 'stopped']

export function workloadFamilies(
  services: readonly ServiceState[],
  allJobs: readonly JobState[],
  nowMs: number,
): Family[] {
  // Each run with an owner would be a new series, and its owner handles its failure.
  const jobs = allJobs.filter(({ last }) => last?.owner === undefined)
  const withEntities = services.flatMap(({ name, entity_metrics: metrics }) =>
    metrics === undefined ? [] : { labels: { service: name }, metrics },
  )
  return [
    {
      name: 'meseta_service_instances',
      type: 'gauge',
      help: 'Number of instances of a service: desired, running, available, and completed.',
      samples: services.flatMap(({ name, count, running, available, completed = 0 }) =>
        Object.entries({ desired: count, running, available, completed }).map(([state, value]) => ({
          labels: { service: name, state },
          value,
        })),
      ),
    },
    {
      name: 'meseta_entity_messages_discarded_total',
      type: 'counter',
      help: 'Given-up messages that a service has discarded for lack of room, by type of entity.',
      samples: services.flatMap(({ name, discarded_messages = {} }) =>
        Object.entries(discarded_messages).map(([type, value]) => ({
          labels: { service: name, type },
          value,
        })),
      ),
    },
    ...entityFamilies(withEntities, nowMs),
    {
      name: 'meseta_job_runs_ended_total',
      type: 'counter',
      help: 'Ended runs of a job by outcome.',
      samples: jobs.flatMap(({ name, ended }) =>
        outcomes.map((outcome) => ({
          labels: { job_name: name, outcome },
          value: ended[outcome] ?? 0,
        })),
      ),
    },
    {
      name: 'meseta_job_last_success_timestamp_seconds',
      type: 'gauge',
      help: 'End of the last successful run of a job, since the Unix epoch.',
      samples: jobs.flatMap(({ name, succeeded }): Sample[] =>
        succeeded === undefined ? [] : [{ labels: { job_name: name }, value: succeeded }],
      ),
    },
  ]
}
