/**
 * How servers of different generations recognize each other. A certificate would not do: a removed
 * server keeps it, and a generation that replaces its keys has none that the old servers accept.
 */
import {
  type Generation,
  isLater,
  type Notice,
  noticesMax,
  type Revision,
} from '../../../protocol/hosts/servers.ts'
import type { KeyPorts } from '../broker/ports.ts'
import { systemKeyPorts } from '../broker/ports.ts'
import { type Address, placesOf } from './server.ts'
import { certificateOf, type SharedAuthority, serverListOf } from './shared-authority.ts'

/** A notice whose signature is right. */
export interface Proven extends Generation {
  readonly notice: Notice
}

const oldServersMax = 32

export const generationOf = ({ generation = 0 }: Revision): number => generation

/** The key also signs certificates, which never begin like this. */
const signed = (text: string) => `meseta generation\n${text}`

/** One for each set of keys that this generation has had. */
export function noticesOf(shared: SharedAuthority, ports: KeyPorts = systemKeyPorts): Notice[] {
  const generation: Generation = {
    // A notice has a limit of size, and a lost host asks the servers that it names.
    list: { ...serverListOf(shared), lost: undefined },
    old_servers: shared.old_servers ?? [],
  }
  const text = JSON.stringify(generation)
  const signature = ports.certificates.sign(shared.files['ca-key.pem'] ?? '', signed(text))
  return [{ text, signature }, ...(shared.notices ?? [])].slice(0, noticesMax - 1)
}

/** Those that were signed with the keys of this authority, the latest first. */
export function provenTo(
  shared: SharedAuthority,
  notices: readonly Notice[],
  ports: KeyPorts = systemKeyPorts,
): Proven[] {
  return notices
    .filter(({ text, signature }) =>
      ports.certificates.verify(certificateOf(shared), signed(text), signature),
    )
    .map((notice) => ({ ...(JSON.parse(notice.text) as Generation), notice }))
    .sort((a, b) => Number(isLater(b.list, a.list)) - Number(isLater(a.list, b.list)))
}

/** The generation that replaces the servers of this authority, if a notice proves one. */
export function successorIn(
  shared: SharedAuthority,
  notices: readonly Notice[],
  ports: KeyPorts = systemKeyPorts,
): Proven | undefined {
  return provenTo(shared, notices, ports).find(
    ({ list }) => generationOf(list) > generationOf(shared),
  )
}

export const namedBy = ({ list, old_servers }: Generation): Address[] => [
  ...list.servers,
  ...old_servers,
]

/** A full list takes no more, so that no host can push the servers of the backup out of it. */
export function withOldServers(
  present: readonly Address[] = [],
  added: readonly Address[],
): Address[] {
  return placesOf([...present, ...added]).slice(0, oldServersMax)
}
