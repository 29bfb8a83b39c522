/** Writes `private = true` into the ports that get it by default, so that a stored document says who reaches them. */
import type { WorkCall } from '../../../protocol/work/index.ts'
import { isTable } from '../../../src/workloads/literal.ts'
import { ports, withExplicitPrivacy } from '../../../src/workloads/network.ts'
import { mapDocuments } from './default-users.ts'

export function withPrivatePorts(call: WorkCall): WorkCall {
  return mapDocuments(call, (document) => {
    if (!isTable(document)) return document
    // The handler of a run refuses invalid fields.
    const read = ports.read(document.ports ?? {})
    const isValid = read.ok && typeof (document.private_ports ?? false) === 'boolean'
    return isValid ? withExplicitPrivacy({ ...document, ports: read.value }) : document
  })
}
