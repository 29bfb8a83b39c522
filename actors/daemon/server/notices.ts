/** A server takes the signed notice of a host that has moved or left, or whose checks fail. */
import type { NoticeAnswer } from '../../../protocol/hosts/index.ts'
import { HostNotice, signedPart } from '../../../protocol/hosts/index.ts'
import { ReportHealth } from '../../../protocol/operator/index.ts'
import { checker } from '../../../protocol/schemas/message.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import { auditOnServer } from '../../../src/host/files/audit.ts'
import { changeShared } from '../../../src/host/files/changes.ts'
import type { Host } from '../../../src/host/files/host.ts'
import type { Issued } from '../../../src/security/broker/authority.ts'
import { withLogin } from '../../../src/security/broker/unlisted.ts'
import { proxyBeside } from '../../../src/security/servers/proxies.ts'
import { adminName, loginsOf } from '../../../src/security/servers/server.ts'
import type { Draft } from '../../../src/security/servers/shared-authority.ts'

const checkNotice = checker('notice', HostNotice)

/** @throws CommandError INVALID_MESSAGE, DENIED, CONFLICT, NO_LEADER */
export async function takeNotice(
  host: Host,
  body: unknown,
  log: (line: string) => void,
): Promise<NoticeAnswer> {
  const problem = checkNotice(body)
  if (problem !== undefined) throw new CommandError('INVALID_MESSAGE', problem)
  const notice = body as HostNotice
  const own = host.authority!
  const login = own.identify(notice.key, notice.token)
  if (login === undefined || !isSigned(host, notice)) throw unknownLogin()
  // The answer to an earlier attempt was lost.
  if (notice.event === 'left' && login.revoked !== undefined) {
    const proxy = proxyBeside({ ...host.shared, authority: own }, login.name)
    return { moves: notice.moves, proxy: proxy && own.find(proxy) ? undefined : proxy }
  }
  checkSender(host, { ...host.shared, authority: own }, notice)
  if (notice.event === 'checked') return relayChecks(host, login.name, notice)
  if (notice.event === 'left' && login.role === 'agent')
    await host.ports.cluster.markGone(host.connection, login.name, notice.agent_id)
  const { name } = login
  const { result: answer } = await changeShared(
    host,
    (draft): NoticeAnswer => {
      // The copy on this server may lack a revocation.
      checkSender(host, draft, notice)
      const issued = withLogin(draft.authority.issued, login)
      if (issued !== draft.authority.issued)
        draft.authority.amend(`the login of ${name}`, (keys) => ({ ...keys, issued }), host.now())
      if (notice.event === 'left') {
        draft.authority.revoke(name, host.now())
        // After a rotation, the host cannot sign for its proxy any more.
        const proxy = proxyBeside(draft, name)
        if (proxy && draft.authority.find(proxy)) draft.authority.revoke(proxy, host.now())
        return { moves: notice.moves, proxy }
      }
      const count = Math.max(draft.moves?.[name] ?? 0, notice.moves) + 1
      draft.moves = { ...draft.moves, [name]: count }
      return { moves: count }
    },
    log,
  )
  log(notice.event === 'left' ? `${name} has left` : `${name} has moved to another machine`)
  await auditOnServer(host, [
    { call: notice.event === 'left' ? 'LEAVE_HOST' : 'MOVE_HOST', by: name, of: name },
  ])
  return answer
}

/** The name of the host comes from its login, so that no host can speak for another. */
async function relayChecks(
  host: Host,
  login: string,
  { failed_checks = [], moves }: HostNotice,
): Promise<NoticeAnswer> {
  const server = host.shared.servers.find((each) => adminName(each) === login)
  const name = server?.name ?? login.replace(/^(?:agent|proxy)-/, '')
  const report = { node: `host-${login}`, kind: 'host', host: name, logs: [], failed_checks }
  const report_health = { report, leaving: failed_checks.length === 0 }
  await host.ports.cluster.callMaster(host.connection, { type: ReportHealth.name, report_health })
  return { moves }
}

const denied = (problem: string) => new CommandError('DENIED', problem)

function unknownLogin(): CommandError {
  const details = { login: 'unknown' }
  return new CommandError('DENIED', 'the cluster does not know this login', '', { details })
}

function isSigned(host: Host, notice: HostNotice): boolean {
  const signature = Buffer.from(notice.signature, 'base64')
  return host.ports.natsKeys.verify(notice.key, signedPart(notice), signature)
}

/** @throws CommandError DENIED */
function checkSender(
  host: Host,
  { authority, servers, moves }: Pick<Draft, 'authority' | 'servers' | 'moves'>,
  notice: HostNotice,
): void {
  const login = authority.identify(notice.key, notice.token)
  if (login === undefined) throw unknownLogin()
  const { name, key, expires } = login
  if (!mayAnnounce(login, notice, servers)) throw denied(`the login ${name} cannot announce that`)
  const latest = withLogin(authority.issued, login).findLast(
    (each) => each.name === name && each.revoked === undefined,
  )
  if (latest === undefined) throw denied(`the login ${name} was revoked`)
  if (Date.parse(expires ?? '') <= host.ports.clock.now())
    throw denied(`the login ${name} has expired`)
  const hasMovedOn = notice.event === 'left' && (moves?.[name] ?? 0) > notice.moves
  if (latest.key !== key || hasMovedOn) throw denied(`another machine is ${name} now`)
}

/** The logins of a server end only with its removal. A node that was started by hand can only leave. */
function mayAnnounce({ name, role }: Issued, { event }: HostNotice, servers: Draft['servers']) {
  if (servers.some((server) => adminName(server) === name)) return event !== 'left'
  if (servers.flatMap(loginsOf).some((each) => each.name === name)) return false
  if (role === 'node' || role === 'master') return event === 'left'
  return role === 'agent' || role === 'proxy'
}
