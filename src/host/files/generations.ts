/** How servers tell each other their generations. docs/internals/servers.md has the rules. */

import { type Notice, Notices, serverPaths } from '../../../protocol/hosts/servers.ts'
import { checker } from '../../../protocol/schemas/message.ts'
import { CommandError } from '../../base/command-error.ts'
import { type Address, placesOf } from '../../security/servers/server.ts'
import type { HttpsRequest } from '../ports/https.ts'
import type { Host } from './host.ts'
import { callServer } from './requests.ts'

const answerTimeoutMs = 10_000
const noticesBytesMax = 256 * 1024
const checkNotices = checker('request', Notices)

/** Tells a server these notices, and returns its own; undefined if it does not answer with any. */
export async function exchangeNotices(
  host: Host,
  server: Address,
  notices: readonly Notice[],
): Promise<readonly Notice[] | undefined> {
  const call = {
    method: 'POST',
    path: serverPaths.generation,
    body: { notices },
    timeoutMs: answerTimeoutMs,
    isRepeated: true,
  } as const
  const answer = await callServer(host, server, undefined, call).catch(() => undefined)
  return checkNotices(answer) === undefined ? (answer as Notices).notices : undefined
}

/** The notices of all of these servers that answer. It tells them nothing. */
export async function collectNotices(host: Host, servers: readonly Address[]): Promise<Notice[]> {
  const answers = await Promise.all(
    placesOf(servers).map((each) => exchangeNotices(host, each, [])),
  )
  return answers.flatMap((each) => each ?? [])
}

/** The other side of `exchangeNotices`. */
export async function answerNotices(
  request: HttpsRequest,
  meet: (notices: readonly Notice[]) => readonly Notice[],
): Promise<Notices> {
  const body = await request.body(noticesBytesMax)
  const problem = checkNotices(body)
  if (problem !== undefined) throw new CommandError('INVALID_MESSAGE', problem)
  return { notices: [...meet((body as Notices).notices)] }
}
