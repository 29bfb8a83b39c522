/** The judgement of `meseta status`, as series. */
import { type Family, single } from '../../../src/base/metrics/prometheus.ts'
import type { Health } from '../../../src/health/index.ts'

export function healthFamilies({ healthy, problems, notices, logs, backups }: Health): Family[] {
  const labelled = [...problems, ...notices].map(({ code, severity, subject = '' }) => {
    return { code, severity, subject }
  })
  return [
    single(
      'gauge',
      'meseta_healthy',
      'Whether the cluster works, and survives as many failures as its size promises.',
      Number(healthy),
    ),
    {
      name: 'meseta_problems',
      type: 'gauge',
      help: 'Problems that "meseta doctor" explains, by their code and the host or node.',
      samples: [...Map.groupBy(labelled, (labels) => JSON.stringify(labels)).values()].map(
        (same) => ({
          labels: same[0]!,
          value: same.length,
        }),
      ),
    },
    {
      name: 'meseta_log_spare_replicas',
      type: 'gauge',
      help: 'Voting replicas of a log beyond its quorum; negative if it has none.',
      // Several states have logs of one name.
      samples: [...Map.groupBy(logs, ({ log }) => log)].map(([log, same]) => ({
        labels: { log },
        value: Math.min(...same.map(({ voting, quorum }) => voting - quorum)),
      })),
    },
    {
      name: 'meseta_backup_age_seconds',
      type: 'gauge',
      help: 'Age of the last complete regular backup of a server.',
      samples: backups.flatMap(({ server, age_ms }) =>
        age_ms === undefined ? [] : { labels: { server }, value: Math.round(age_ms / 1000) },
      ),
    },
  ]
}
