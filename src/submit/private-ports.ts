/** Tells after a change which ports are private although their document does not say so. */
import type { WorkChange } from '../../protocol/work/index.ts'
import { shortName } from '../../protocol/work/names.ts'
import { describePrivatePorts } from '../health/service-access.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { portsPrivateByDefault } from '../workloads/network.ts'
import { routedPorts } from '../workloads/network-policy.ts'
import type { WorkloadDocuments } from '../workloads/spec.ts'

/** Only for a new service or changed ports, so that it is said once. A port with a route is reached through that. */
export function notePrivatePorts(
  changes: readonly WorkChange[],
  { service: services }: Pick<WorkloadDocuments, 'service'>,
  terminal: Terminal,
): void {
  const changed = changes
    .filter(({ kind }) => kind === 'service')
    .filter(({ change, fields }) => change === 'create' || fields.includes('ports'))
    .map(({ name }) => shortName(name))
  for (const [name, document] of Object.entries(services)) {
    if (!changed.includes(shortName(name))) continue
    const routed = routedPorts(document, document)
    const ports = portsPrivateByDefault(document).filter((port) => !routed.includes(port))
    if (ports.length > 0)
      terminal.note(`private ports of service ${name}: ${describePrivatePorts(ports)}`)
  }
}
