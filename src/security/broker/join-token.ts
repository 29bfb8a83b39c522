/**
 * Everything that a host needs to join a cluster, in one text that can be pasted. It is as secret
 * as the credentials in it.
 */
import Type, { type Static } from 'typebox'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { checker } from '../../../protocol/schemas/message.ts'

const JoinToken = Type.Object({
  /** Name in the credentials, and of the node that uses them. */
  name: Type.String(),
  role: Type.String(),
  cluster: Type.String(),
  nats_url: Type.String(),
  /** Content of a `.creds` file. */
  credentials: Type.String(),
  /** For a master: the names of all masters. */
  replicas: Type.Optional(Type.String()),
  /** For a member of a team: her token for HTTP, and where the web UI is. */
  http_token: Type.Optional(Type.String()),
  web: Type.Optional(Type.String()),
})
export type JoinToken = Static<typeof JoinToken>

const check = checker('invitation', JoinToken)
const prefix = 'meseta1.'

export function encodeJoinToken(joinToken: JoinToken): string {
  return prefix + Buffer.from(JSON.stringify(joinToken)).toString('base64url')
}

/** Parses such a text, even if a terminal has broken it into lines. The error is a sentence. */
export function decodeJoinToken(text: string): Result<JoinToken> {
  // People also pass the whole line that they were sent.
  const joined = text.replaceAll(/\s/g, '').replace(/^mesetajoin/, '')
  if (!joined.startsWith(prefix)) return err(`the token must begin with ${prefix}`)
  try {
    const json = Buffer.from(joined.slice(prefix.length), 'base64url').toString()
    const value: unknown = JSON.parse(json)
    const problem = check(value)
    return problem === undefined ? ok(value as JoinToken) : err(problem)
  } catch {
    return err('the token is incomplete')
  }
}
