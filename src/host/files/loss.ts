/**
 * Whether this host was declared lost. Only a server's list of lost logins shows that. A refused login
 * does not, because rotations and restores cause those too.
 */
import { keyEnd, type ServerList } from '../../../protocol/hosts/servers.ts'
import { CommandError } from '../../base/command-error.ts'
import { claimsOf } from '../../security/broker/tokens.ts'
import { generationOf } from '../../security/servers/generations.ts'
import { dirFlag, type Host } from './host.ts'
import { agentDirectory } from './identity.ts'

/** The key of the agent's login, if the list names it. Servers that a restore has replaced have no say. */
export function lostLoginIn(list: ServerList, host: Host): string | undefined {
  if (list.lost === undefined || generationOf(list) < generationOf(host.list ?? list))
    return undefined
  const key = agentKeyOf(host)
  return key !== undefined && list.lost.includes(keyEnd(key)) ? key : undefined
}

/** A host is lost until it has another login. */
export function isLost(host: Host, login = host.record?.lost_login): boolean {
  return login !== undefined && login === agentKeyOf(host)
}

export function lostError(host: Host): CommandError {
  const { name, cluster, proxy } = host.file!
  const dir = dirFlag(host)
  return new CommandError(
    'NEEDS_OPERATOR',
    `the cluster ${cluster} has declared the host ${name} lost, so it has ended its tasks. Its data stays in ${agentDirectory(host)}`,
    `To join anew with this data, run the line from "meseta join-token create agent${proxy ? ' --proxy' : ''}" here${dir && `, with${dir}`}. If another host is ${name} now, add --name. ` +
      `To delete the data instead: meseta host leave --yes${dir}`,
  )
}

function agentKeyOf({ file, ports, agentCredentials }: Host): string | undefined {
  if (!file?.agent || !ports.files.exists(agentCredentials)) return undefined
  return claimsOf(ports.files.read(agentCredentials)).sub as string | undefined
}
