/** How the host of a server that a restore has replaced turns to its successors. */

import { join } from 'node:path'
import {
  type Generation,
  isLater,
  type Notice,
  type ServerList,
} from '../../../protocol/hosts/servers.ts'
import { CommandError } from '../../base/command-error.ts'
import { poll } from '../../base/time.ts'
import { successorIn } from '../../security/servers/generations.ts'
import type { Address } from '../../security/servers/server.ts'
import {
  certificateOf,
  parseShared,
  type SharedAuthority,
} from '../../security/servers/shared-authority.ts'
import { askDaemon } from './control.ts'
import { collectNotices } from './generations.ts'
import type { Host } from './host.ts'
import {
  moveToRetired,
  mustRetire,
  type Retirement,
  readRetired,
  retirementOf,
  saveSuccessor,
} from './retirement.ts'

const lookEveryMs = 200
/** The daemon first stops its agent. */
const retireTimeoutMs = 120_000

export const listIn = ({ text }: Notice): ServerList => (JSON.parse(text) as Generation).list

/** Call this while the server is stopped. From then on, its agent and its commands use the successors. */
export function finishRetirement(host: Host): void {
  if (mustRetire(host)) moveToRetired(host)
  const retirement = retirementOf(host)
  if (retirement === undefined) return
  follow(host, retiredCopy(host, retirement), listIn(retirement.successor))
  host.writeConfig()
}

/** Unless the host has joined with other keys since, or knows a later list. */
function follow(host: Host, shared: SharedAuthority, list: ServerList): void {
  const { file, list: known } = host
  if (
    file === undefined ||
    host.ports.certificates.pinOf(file.certificate) !==
      host.ports.certificates.pinOf(certificateOf(shared))
  )
    return
  if (known === undefined ? !file.agent : isLater(list, known)) host.saveList(list)
}

/** The last authority that a retired server had. */
export function retiredCopy(host: Host, { directory }: Retirement): SharedAuthority {
  return readRetired(host, join(directory, 'security', 'shared.json'), parseShared)
}

/**
 * For a command: retires the host's server if one of these has replaced it. They may not have met yet.
 * @throws CommandError CONFLICT if its daemon does not follow
 */
export async function retireIfReplaced(host: Host, servers: readonly Address[]): Promise<void> {
  if (host.server === undefined) return
  const { shared } = host
  const successor = successorIn(shared, await collectNotices(host, servers), host.ports)
  if (host.server === undefined) return
  if (successor !== undefined) saveSuccessor(host, host.path('server'), successor.notice)
  if (!mustRetire(host)) return
  if ((await askDaemon(host, 'reload')) === undefined) return finishRetirement(host)
  const schedule = { everyMs: lookEveryMs, forMs: retireTimeoutMs }
  if (!(await poll(host.ports.clock, schedule, () => !mustRetire(host))))
    throw new CommandError(
      'CONFLICT',
      'a restore has replaced the server of this host, but its daemon still runs it',
      'Stop the daemon, and repeat the command.',
    )
}
