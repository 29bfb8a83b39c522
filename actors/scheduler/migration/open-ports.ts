/** Up to release 0.9.0, every machine could reach a forwarded port that did not say `private`. */
import { portsPrivateByDefault, withPrivacy } from '../../../src/workloads/network.ts'
import type { Document, FormerDefault } from './former-default.ts'

export const openPorts: FormerDefault = {
  field: 'private',
  keep: (stored) =>
    portsPrivateByDefault(stored).length > 0
      ? { ...stored, ports: withPrivacy(stored, false) }
      : undefined,
  isLacking: (given, stored) =>
    portsPrivateByDefault(given).some((name) => openPortsOf(stored).includes(name)),
  lines(stored) {
    const places = openPortsOf(stored)
      .map((name) => `ports.${name}`)
      .join(', ')
    return { keep: `private = false in ${places}`, take: `private = true in ${places}` }
  },
}

function openPortsOf({ ports }: Document): string[] {
  return Object.entries(ports).flatMap(([name, port]) =>
    typeof port === 'object' && port.host === 0 && port.private === false ? name : [],
  )
}
