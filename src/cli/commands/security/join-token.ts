/**
 * Everything that a host needs to join a cluster, in one text that can be pasted. It is as secret
 * as the credentials in it.
 */
import Type, { type Static } from 'typebox'
import { checker } from '../../../../protocol/message.ts'
import { err, ok, type Result } from '../../../../protocol/result.ts'

const Invitation = Type.Object({
  /** Name in the credentials, and of the node that uses them. */
  name: Type.String(),
  role: Type.String(),
  cluster: Type.String(),
  nats_url: Type.String(),
  /** Content of a `.creds` file. */
  credentials: Type.String(),
  /** For a master: the names of all masters. */
  replicas: Type.Optional(Type.String()),
})
export type Invitation = Static<typeof Invitation>

const check = checker('invitation', Invitation)
const prefix = 'meseta1.'

export function invitationOf(invitation: Invitation): string {
  return prefix + Buffer.from(JSON.stringify(invitation)).toString('base64url')
}

/** Parses such a text, even if a terminal has broken it into lines. The error is a sentence. */
export function readInvitation(text: string): Result<Invitation> {
  const joined = text.replaceAll(/\s/g, '')
  if (!joined.startsWith(prefix)) return err(`the token must begin with ${prefix}`)
  try {
    const json = Buffer.from(joined.slice(prefix.length), 'base64url').toString()
    const value: unknown = JSON.parse(json)
    const problem = check(value)
    return problem === undefined ? ok(value as Invitation) : err(problem)
  } catch {
    return err('the token is incomplete')
  }
}
