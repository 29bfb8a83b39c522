/** Brokers accept the login of an agent that is newer than a restored backup, but no list has it. */
import { tokenIn } from '../../adapters/nats/user-token.ts'
import type { Issued, Keys } from './accounts.ts'
import type { NatsKeys } from './keys.ts'
import { claimsOf } from './tokens.ts'

/** The login that a token describes. Undefined unless the present key of the agents has signed it. */
export function agentLoginOf(
  { roles, issued }: Keys,
  text: string,
  { keyOf, verify }: NatsKeys,
): Issued | undefined {
  const token = tokenIn(text)
  const [head, body, tail = ''] = token.split('.')
  const signature = Buffer.from(tail, 'base64url')
  if (roles.agent === undefined) return undefined
  const signer = keyOf(roles.agent).getPublicKey()
  if (!verify(signer, Buffer.from(`${head}.${body}`), signature)) return undefined
  const { name, sub, iat, exp } = claimsOf(token) as {
    name: string
    sub: string
    iat: number
    exp?: number
  }
  // A revocation goes by name, and must not reach the login of another role.
  if (issued.some((each) => each.name === name && each.role !== 'agent' && !each.revoked))
    return undefined
  const time = (seconds: number) => new Date(seconds * 1000).toISOString()
  return { name, role: 'agent', key: sub, issued: time(iat), ...(exp && { expires: time(exp) }) }
}

/** Adds a login that the list lacks, before the later ones of its name: the last one holds the name. */
export function withLogin(issued: readonly Issued[], login: Issued): readonly Issued[] {
  if (issued.some(({ key }) => key === login.key)) return issued
  const at = issued.findIndex((each) => each.name === login.name && each.issued >= login.issued)
  return issued.toSpliced(at < 0 ? issued.length : at, 0, login)
}
