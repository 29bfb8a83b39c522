/** `meseta host leave`. Each step can be repeated, and the files go last. */
import { existsSync } from 'node:fs'
import type { NoticeAnswer } from '../../../protocol/hosts/index.ts'
import { writeWhole } from '../../adapters/storage/whole-file.ts'
import { CommandError } from '../../base/command-error.ts'
import { serverListOf } from '../../security/servers/shared-authority.ts'
import type { Host } from '../files/host.ts'
import { askForMoves, standingOf } from '../files/identity.ts'
import { dismiss } from '../files/membership.ts'
import { sendNotice } from '../files/notices.ts'
import { revokeProxyLogin } from '../files/proxy.ts'
import { readRecord } from '../machine/record.ts'
import { dropNodeLogins } from './node-logins.ts'
import { teardown } from './teardown.ts'
import { wipe } from './wipe.ts'

/** `nothing` changes in the cluster, the `host` leaves it, or the whole `cluster` ends with its only server. */
export type Departure = 'nothing' | 'host' | 'cluster'

const locally = 'To wipe this machine without a change in the cluster, add --local.'

/** @throws CommandError CONNECTION_FAILED if the servers must be told, and none answers */
export async function planDeparture(host: Host, isLocal: boolean): Promise<Departure> {
  if (standingOf(host) !== 'host') return 'nothing'
  const list = await askForMoves(host)
  if (standingOf(host) !== 'host') return 'nothing'
  if (host.server !== undefined && host.servers.length === 1) return 'cluster'
  if (isLocal) return 'nothing'
  if (list !== undefined || host.login === undefined) return 'host'
  throw new CommandError('CONNECTION_FAILED', 'no server of the cluster answers', locally)
}

/** Resolves with what has changed in the cluster, which may be less than planned. */
export async function leave(
  host: Host,
  departure: Departure,
  progress: (line: string) => void,
): Promise<Departure> {
  const { server, file } = host
  const explain = (error: CommandError): never => {
    throw new CommandError(error.code, error.message, `${error.advice ?? ''} ${locally}`.trim())
  }
  // Clones often have the same host name, and the original may be off when this one joins.
  if (standingOf(host) !== 'host') writeWhole(host.takenName, `${file?.name}\n`, 0o600)
  if (departure === 'host' && server !== undefined) {
    host.saveList(serverListOf(host.shared))
    progress(`removing the server ${server.name} ...`)
    await dismiss(host, server, progress).catch(explain)
  }
  const agent_id = await teardown(host, progress)
  const moves = readRecord(host.directory)?.moves ?? 0
  let outcome = departure
  let answer: NoticeAnswer | undefined
  if (departure === 'host' && existsSync(host.agentCredentials)) {
    const news = { event: 'left', moves, ...(agent_id !== undefined && { agent_id }) } as const
    answer = await sendNotice(host, host.agentCredentials, news).catch((error: CommandError) => {
      // The servers do not know a login whose key was replaced.
      if (error.details?.login !== 'unknown') explain(error)
      if (server === undefined) outcome = 'nothing'
      progress("The servers have no record of the agent's login, so it is not revoked.")
      if (agent_id !== undefined) progress(`On a server, run: meseta agent gone ${agent_id} --yes`)
      return undefined
    })
  }
  if (departure === 'host') {
    if (answer?.proxy === undefined) await revokeProxyLogin(host, progress)
    await dropNodeLogins(host, progress)
  }
  wipe(host)
  return outcome
}
