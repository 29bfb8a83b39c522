import { checkBrokers } from '../../../host/doctor/brokers.ts'
import type { Finding } from '../../../host/doctor/finding.ts'
import type { Authority } from '../../../security/broker/authority.ts'
import { checkLine, type Place } from './place.ts'

/** Brokers read the list of revocations only when reloaded. */
export function reloadLine(authority: Authority): string {
  const places = authority.brokers.map(
    (broker) => `${authority.brokerDirectory(broker)}/accounts.conf`,
  )
  return `Copy accounts.conf to each broker that does not use the local file, and reload the brokers with "nats-server --signal reload":\n  ${places.join('\n  ')}\n${checkLine(authority)}`
}

/** Servers reload their brokers themselves. */
export async function findingsOf(place: Place): Promise<Finding[]> {
  const findings = await checkBrokers(place.open(), new Date())
  if (!place.isShared) return findings
  const next = 'It catches up when its server runs: see "meseta server ls", and the log there.'
  return findings.map((each) => (each.level === 'ok' ? each : { ...each, next }))
}
