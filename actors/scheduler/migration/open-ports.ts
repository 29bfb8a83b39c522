/** Up to release 0.9.0, every machine could reach a forwarded port that did not say `private`. */
import {
  asTable,
  portsPrivateByDefault,
  privatePorts,
  withExplicitPrivacy,
} from '../../../src/workloads/network.ts'
import type { Document, FormerDefault } from './former-default.ts'

export const openPorts: FormerDefault = {
  field: 'private',
  keep: (stored) =>
    portsPrivateByDefault(stored).length > 0
      ? withExplicitPrivacy({ ...stored, private_ports: false })
      : undefined,
  isLacking: (given, stored) =>
    portsPrivateByDefault(given).some((name) => openPortsOf(stored).includes(name)),
  lines(stored) {
    const places = openPortsOf(stored).map((name) => `ports.${name}`)
    const line = (value: boolean) =>
      stored.private_ports === undefined
        ? `private = ${value} in ${places.join(', ')}`
        : `private_ports = ${value}`
    return { keep: line(false), take: line(true) }
  },
}

function openPortsOf(stored: Document): string[] {
  const closed = privatePorts(stored)
  return Object.entries(stored.ports).flatMap(([name, port]) =>
    asTable(port).host === 0 && !closed.includes(name) ? name : [],
  )
}
