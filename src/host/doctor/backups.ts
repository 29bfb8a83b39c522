/** Services whose data no backup can have. They are warnings, because the cluster works. */
import { coverageAdvice, type Documents, uncoveredIn } from '../../backup/data/coverage.ts'
import type { Finding } from './finding.ts'

export function checkCoverage(documents: Documents): Finding[] {
  const uncovered = uncoveredIn(documents).map(({ service, data }) => `${service} (${data})`)
  if (uncovered.length === 0) return []
  const what = `backups do not cover the data of ${uncovered.join(', ')}`
  return [{ check: 'backups', level: 'warn', what, next: coverageAdvice }]
}
