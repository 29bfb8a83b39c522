/** The logins of the proxies that hosts run. */
import { CommandError } from '../../base/command-error.ts'
import type { JoinTokenRecord } from './join-tokens.ts'
import { agentName, proxyName } from './server.ts'
import type { Draft } from './shared-authority.ts'

/** A proxy reads the keys of all certificates, which an agent cannot. */
export const allowsProxy = ({ role, proxy }: JoinTokenRecord): boolean =>
  role === 'server' || proxy === true

/** @throws CommandError CONFLICT if a login of another role has its name */
export function issueProxy({ authority }: Draft, host: string, now: Date): void {
  const name = proxyName(host)
  const { role = 'proxy' } = authority.find(name) ?? {}
  if (role !== 'proxy')
    throw new CommandError(
      'CONFLICT',
      `${name} is a login of the role ${role}`,
      `Revoke it with "meseta security revoke ${name}", or choose another name with --name.`,
    )
  authority.issue({ role, name, host }, now)
}

/**
 * Issues the login of a joining host's proxy, if its token allows that.
 * @param wish `kept`: the host runs a proxy already, and its agent joins even if that gets no login
 * @throws CommandError DENIED, CONFLICT
 */
export function admitProxy(
  draft: Draft,
  { name, proxy: wish }: { readonly name: string; readonly proxy?: 'asked' | 'kept' },
  tokenId: string,
  now: Date,
): void {
  if (wish === undefined) return
  if (draft.join_tokens.some((each) => each.id === tokenId && allowsProxy(each)))
    issueProxy(draft, name, now)
  else if (wish === 'asked')
    throw new CommandError(
      'DENIED',
      'the token admits no proxies, which can read the keys of all certificates',
      'Create one that does on a server: meseta join-token create agent --proxy',
    )
}

/** The proxy of a removed server keeps its login only if the host goes on as an agent. */
export function dismissProxy({ authority }: Draft, host: string, isLost: boolean, now: Date): void {
  const stays = !isLost && authority.find(agentName(host)) !== undefined
  const proxy = authority.find(proxyName(host))
  if (!stays && proxy?.role === 'proxy') authority.revoke(proxy.name, now)
}

/**
 * The name of the login that the servers have issued for the proxy on an agent's host, also if it is
 * revoked. One that was issued by hand may serve other hosts, whatever its name.
 */
export function proxyBeside(
  { authority, servers }: Pick<Draft, 'authority' | 'servers'>,
  agent: string,
): string | undefined {
  const host = agent.slice(agentName('').length)
  // A server keeps its proxy, even if another machine has joined under its name.
  if (agentName(host) !== agent || servers.some(({ name }) => name === host)) return undefined
  const latest = authority.issued.findLast(({ name }) => name === proxyName(host))
  return latest?.host === host ? latest.name : undefined
}
