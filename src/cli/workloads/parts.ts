/** What `meseta service info` says about the shape of a service. */
import { partsOf } from '../../workloads/parts.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'

/** Only those that the service has. */
export function partFacts(document: ServiceDocument): Array<readonly [string, string]> {
  const names = (wanted: string) =>
    partsOf(document).flatMap(({ kind, name }) => (kind === wanted ? name : []))
  const storage = Object.entries(document.storage ?? {}).map(([at, size]) => `${at} (${size} MB)`)
  const facts = {
    mode: document.mode === 'global' ? ['global: one instance on every matching host'] : [],
    'init tasks': names('init'),
    sidecars: names('sidecar'),
    storage,
  }
  return Object.entries(facts).flatMap(([title, values]) =>
    values.length === 0 ? [] : [[title, values.join(', ')] as const],
  )
}
