import type { Place } from '../../../host/authority/place.ts'
import { checkBrokers } from '../../../host/doctor/brokers.ts'
import type { Finding } from '../../../host/doctor/finding.ts'

/** Servers reload their brokers themselves. */
export async function findingsOf(place: Place): Promise<Finding[]> {
  const findings = await checkBrokers(place.open(), new Date())
  if (!place.isShared) return findings
  const next = 'It catches up when its server runs: see "meseta server ls", and the log there.'
  return findings.map((each) => (each.level === 'ok' ? each : { ...each, next }))
}
