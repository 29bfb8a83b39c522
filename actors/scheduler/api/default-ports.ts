/** Writes `private = true` into the ports that get it by default, so that a stored document says who reaches them. */
import type { WorkCall } from '../../../protocol/work/index.ts'
import { isTable } from '../../../src/workloads/literal.ts'
import { ports, portsPrivateByDefault, withPrivacy } from '../../../src/workloads/network.ts'
import { mapDocuments } from './default-users.ts'

export function withPrivatePorts(call: WorkCall): WorkCall {
  return mapDocuments(call, (document) => {
    if (!isTable(document)) return document
    // The handler of a run refuses invalid fields.
    const read = ports.read(document.ports ?? {})
    if (!read.ok) return document
    const { net, all_ports } = document as { net?: string; all_ports?: boolean }
    const network = { net, all_ports, ports: read.value }
    if (portsPrivateByDefault(network).length === 0) return document
    return { ...document, ports: withPrivacy(network, true) }
  })
}
