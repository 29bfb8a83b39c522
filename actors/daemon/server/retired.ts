/** What is left of a server that a restore has replaced: it tells any client who its successors are. */
import type { Notice } from '../../../protocol/hosts/servers.ts'
import { isLater, serverPaths } from '../../../protocol/hosts/servers.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { answerNotices } from '../../../src/host/files/generations.ts'
import type { Host } from '../../../src/host/files/host.ts'
import { trustOfServer } from '../../../src/host/files/requests.ts'
import { listIn, retiredCopy } from '../../../src/host/files/retired-server.ts'
import type { Retirement } from '../../../src/host/files/retirement.ts'
import { retiredError, saveSuccessor } from '../../../src/host/files/retirement.ts'
import type { Responder } from '../../../src/host/ports/https.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { child, table } from '../../../src/runtime/index.ts'
import { noticesOf, successorIn } from '../../../src/security/servers/generations.ts'
import { certificateOf } from '../../../src/security/servers/shared-authority.ts'
import { daemonActorId } from '../periodic.ts'
import { noSuchPath } from './routes.ts'

interface Args {
  readonly daemon: Daemon
  readonly retirement: Retirement
}

export function retiredServer(daemon: Daemon, retirement: Retirement): ChildSpec {
  return child({ id: daemonActorId('retired-server'), behaviour, args: { daemon, retirement } })
}

const behaviour = table<undefined, [], Args>({
  label: 'retired server',
  messages: [],
  handlers: {},
  init({ daemon: { host, log }, retirement }, cx) {
    const { message, advice } = retiredError(retirement)
    log.write('warn', `${message}. ${advice}`)
    cx.job(
      (signal) => {
        const trust = trustOfServer(host, retirement.directory)
        return host.ports.https.listen(
          retirement.server,
          trust,
          retiredRoutes(host, retirement),
          signal,
        )
      },
      // The host's agent must run even if the port has another use by now.
      (outcome) => outcome.ok || log.write('warn', outcome.error.message),
    )
    return undefined
  },
})

function retiredRoutes(host: Host, retirement: Retirement): Responder {
  const shared = retiredCopy(host, retirement)
  // Its own notice names its former peers, which the successors then look for.
  const own = noticesOf(shared, host.ports)
  let { successor } = retirement

  function meet(notices: readonly Notice[]): readonly Notice[] {
    const latest = successorIn(shared, notices, host.ports)
    if (latest !== undefined && isLater(latest.list, listIn(successor))) {
      saveSuccessor(host, retirement.directory, latest.notice)
      successor = latest.notice
    }
    return [successor, ...own]
  }

  return async (request) => {
    switch (request.route) {
      case `GET ${serverPaths.certificate}`:
        return { certificate: certificateOf(shared) }
      case `GET ${serverPaths.servers}`:
        return listIn(successor)
      case `POST ${serverPaths.generation}`:
        return answerNotices(request, meet)
      case `POST ${serverPaths.join}`: {
        const { message } = retiredError({ ...retirement, successor })
        throw new CommandError(
          'CONFLICT',
          message,
          'Get a new line there: meseta join-token create',
        )
      }
      default:
        throw noSuchPath()
    }
  }
}
