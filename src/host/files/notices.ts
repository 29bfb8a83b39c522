/** A host tells the servers that it has moved or left, or what fails on it. It has no token, so it signs with its login. */
import { type HostNotice, type NoticeAnswer, signedPart } from '../../../protocol/hosts/index.ts'
import { serverPaths } from '../../../protocol/hosts/servers.ts'
import { tokenIn } from '../../adapters/nats/user-token.ts'
import { codeOf } from '../../base/command-error.ts'
import type { NatsKeys } from '../../security/broker/keys.ts'
import { systemNatsKeys } from '../../security/broker/keys.ts'
import type { Host } from './host.ts'
import { callServer } from './requests.ts'

/** A server may wait for an election. */
const noticeTimeoutMs = 90_000

export type News = Omit<HostNotice, 'key' | 'token' | 'signature'>

/** @param credentials the content of a `.creds` file */
export function signedNotice(
  credentials: string,
  news: News,
  { keyOf }: NatsKeys = systemNatsKeys,
): HostNotice {
  const [, seed = ''] = /USER NKEY SEED-+\s+(\w+)/.exec(credentials) ?? []
  const pair = keyOf(seed)
  const notice = { ...news, key: pair.getPublicKey(), token: tokenIn(credentials) }
  return { ...notice, signature: Buffer.from(pair.sign(signedPart(notice))).toString('base64') }
}

/**
 * Tries one server after another.
 * @param login the file of the login that the notice is about
 * @throws CommandError the refusal of a server, or else CONNECTION_FAILED
 */
export async function sendNotice(
  host: Host,
  login: string,
  news: News,
  timeoutMs = noticeTimeoutMs,
): Promise<NoticeAnswer> {
  const body = signedNotice(host.ports.files.read(login), news, host.ports.natsKeys)
  const call = { method: 'POST', path: serverPaths.host, body, timeoutMs } as const
  const errors: unknown[] = []
  for (const server of host.servers) {
    try {
      return await callServer<NoticeAnswer>(
        host,
        server,
        { ca: host.file?.certificate ?? '' },
        call,
      )
    } catch (error) {
      errors.push(error)
    }
  }
  throw errors.find((each) => codeOf(each) !== 'CONNECTION_FAILED') ?? errors[0]
}
