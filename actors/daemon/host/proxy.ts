/** The proxy of a host. It adopts the process of an earlier daemon, so a restart drops no connection. */
import { dirname } from 'node:path'
import { certificatesIn } from '../../../src/adapters/nats/expiries.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import { changeShared } from '../../../src/host/files/changes.ts'
import type { Host, HostFile } from '../../../src/host/files/host.ts'
import { defaultProxyListen } from '../../../src/host/files/programs.ts'
import { saveProxyLogin } from '../../../src/host/files/proxy.ts'
import type { Waiting } from '../../../src/host/files/waiting.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { claimsOf } from '../../../src/security/broker/tokens.ts'
import { isWaiting } from '../../../src/security/broker/waiting.ts'
import { issueProxy } from '../../../src/security/servers/proxies.ts'
import { nodeUser, proxyName } from '../../../src/security/servers/server.ts'
import { keepRunning, periodic } from '../periodic.ts'
import { NodeProcess } from './node-process.ts'
import { followServers } from './server-list.ts'

const lookEveryMs = 2000

/** @param outlivesActor whether the process goes on serving when these actors end */
export function hostProxy(daemon: Daemon, file: HostFile, outlivesActor: () => boolean): ChildSpec {
  const { host, ports, log } = daemon
  const { files, machine } = host.ports
  const name = proxyName(file.name)
  const credentials = host.proxyCredentials
  const user = machine.serviceUser(nodeUser)
  const problems = new ProblemLog(log, 'debug', `${name} has no login yet: `)
  let hasLogin = false
  const proxy = new NodeProcess(daemon, {
    node: {
      module: 'proxy',
      name,
      credentials,
      flags: [],
      defaults: { listen: defaultProxyListen },
    },
    launch: (node) => ports.proxyLaunch(user)(node),
    mustWait: () => !hasLogin,
    outlivesActor,
  })
  const login = periodic('proxy-login', 0, () => async (signal) => {
    try {
      if (host.server !== undefined && needsLogin(host, name))
        await issueLogin(daemon, file, signal)
      if (!hasLogin && files.exists(credentials)) {
        files.shareDirectory(dirname(credentials), user)
        hasLogin = true
      }
      problems.note('')
    } catch (error) {
      problems.report(error)
    }
    return lookEveryMs
  })
  daemon.waiting.set('proxy', () =>
    hasLogin
      ? (outdatedLogin(host, name) ?? proxy.waiting)
      : { reason: `${name} has no login yet${problems.last && `: ${problems.last}`}` },
  )
  return keepRunning('proxy', [proxy.spec, login, followServers(daemon, 'proxy', file, proxy)])
}

/** After new keys, an agent may have joined with a token that admits no proxies. */
function outdatedLogin(host: Host, name: string): Waiting | undefined {
  const { files, certificates } = host.ports
  const { file, proxyCredentials } = host
  if (host.server !== undefined || file === undefined || !files.exists(proxyCredentials))
    return undefined
  const pins = certificatesIn(files.read(proxyCredentials)).map((each) => certificates.pinOf(each))
  if (pins.length === 0 || pins.includes(certificates.pinOf(file.certificate))) return undefined
  const reason = `${name} has a login of the former keys, so join with the line from "meseta join-token create agent --proxy"`
  return { reason, isLasting: true }
}

/** A server has all keys anyway, so it issues the login of its own proxy. */
async function issueLogin(
  { host, log }: Daemon,
  file: HostFile,
  signal: AbortSignal,
): Promise<void> {
  const name = proxyName(file.name)
  const { credentials } = await changeShared(
    host,
    (draft) => issueProxy(draft, file.name, host.now()),
    (line) => log.write('warn', line),
  )
  signal.throwIfAborted()
  saveProxyLogin(host, credentials[name] ?? '')
  log.write('info', `${name} has a new login`)
}

/** On a server: at first, and after a rotation, a restore or new keys. Not after a revocation. */
function needsLogin(host: Host, name: string): boolean {
  if (!host.ports.files.exists(host.proxyCredentials)) return true
  const { sub } = claimsOf(host.ports.files.read(host.proxyCredentials))
  const logins = host.authority?.issued.filter((each) => each.name === name) ?? []
  const own = logins.find(({ key }) => key === sub)
  return own === undefined || isWaiting(own)
}
