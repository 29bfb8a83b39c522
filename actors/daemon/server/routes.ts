/** The HTTPS routes of a server, for hosts that join, for agents and for the other servers. */

import { isLater, JoinRequest, serverPaths } from '../../../protocol/hosts/servers.ts'
import { checker } from '../../../protocol/schemas/message.ts'
import { VALUE_BYTES_MAX } from '../../../protocol/state/index.ts'
import { CommandError, codeOf } from '../../../src/base/command-error.ts'
import { answerNotices } from '../../../src/host/files/generations.ts'
import type { HttpsRequest, Responder } from '../../../src/host/ports/https.ts'
import { generationOf } from '../../../src/security/servers/generations.ts'
import { certificateOf, parseShared } from '../../../src/security/servers/shared-authority.ts'
import { admit, checkToken } from './admission.ts'
import { auditOfStrangers } from './audit.ts'
import type { AuthorityCopy } from './copy.ts'
import { takeNotice } from './notices.ts'
import type { ServerState } from './state.ts'

const joinBytesMax = 4096
const noticeBytesMax = 16_384
const checkJoin = checker('request', JoinRequest)

const onlyServers = () => new CommandError('DENIED', 'only servers may use this path')

export const noSuchPath = (): CommandError => new CommandError('NOT_FOUND', 'there is no such path')

export function serverRoutes(server: ServerState): Responder {
  const { host, copy, search } = server
  const log = (line: string) => server.daemon.log.write('info', line)
  const join = joinRoute(server, log)
  return async (request) => {
    if (request.route.endsWith(` ${serverPaths.authority}`)) return answerPeer(copy, request)
    switch (request.route) {
      case `GET ${serverPaths.certificate}`:
        return { certificate: certificateOf(copy.shared) }
      case `GET ${serverPaths.servers}`:
        return server.successor?.list ?? copy.list
      case `POST ${serverPaths.generation}`:
        return answerNotices(request, (notices) => search.meet(notices))
      case `POST ${serverPaths.join}`:
        return join(request)
      case `POST ${serverPaths.host}`:
        return takeNotice(host, await request.body(noticeBytesMax), log)
      default:
        throw noSuchPath()
    }
  }
}

/** The routes that carry the keys. */
async function answerPeer(copy: AuthorityCopy, request: HttpsRequest): Promise<unknown> {
  const peer = request.peer(certificateOf(copy.shared))
  if (peer === undefined) throw onlyServers()
  // A removed server keeps its certificate.
  const requireListed = () => {
    if (!copy.shared.servers.some(({ address }) => peer.isFor(address))) throw onlyServers()
  }
  if (request.route === `GET ${serverPaths.authority}`) {
    requireListed()
    return copy.shared
  }
  if (request.route !== `PUT ${serverPaths.authority}`) throw noSuchPath()
  const shared = parseShared(JSON.stringify(await request.body(VALUE_BYTES_MAX)))
  // A server that removes itself may bring its news after another one has.
  if (isLater(shared, copy.shared)) requireListed()
  if (generationOf(shared) !== generationOf(copy.shared))
    throw new CommandError('CONFLICT', 'it belongs to another generation of the cluster')
  await copy.accept(shared)
  return {}
}

function joinRoute({ host, copy }: ServerState, log: (line: string) => void): Responder {
  const audit = auditOfStrangers(host)
  /** Admissions take turns, because simultaneous ones would only defeat each other's changes. */
  let previous: Promise<unknown> = Promise.resolve()
  return async ({ client, body }) => {
    const request = (await body(joinBytesMax)) as JoinRequest
    const problem = checkJoin(request)
    try {
      if (problem !== undefined) throw new CommandError('INVALID_MESSAGE', problem)
      checkToken(request, copy.shared.join_tokens, host.now())
      const admission = previous.then(() => admit(host, request, log))
      previous = admission.catch(() => undefined)
      return await admission
    } catch (error) {
      const details = (error as Error).message
      log(`did not admit the host at ${client}: ${details}`)
      const of = problem === undefined ? request.name : ''
      audit({ call: 'JOIN_HOST', of, client, details, refused: codeOf(error) })
      throw error
    }
  }
}
