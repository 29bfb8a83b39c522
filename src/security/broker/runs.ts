/**
 * Credentials of single executors, valid only for the two subjects of one run. Agents sign them
 * with a key from their own credentials.
 */
import { nkeys } from '../../adapters/nats/nats-keys.ts'
import { claimsOf, userSections } from './tokens.ts'

/** Name of the section with that key in an agent's credentials. */
export const runSignerSection = 'EXECUTOR SIGNER SEED'

/** Whether an agent can sign them. The oldest credentials lack the key. */
export function canIssueRuns(agent: string): boolean {
  return seedIn(agent) !== undefined
}

function seedIn(agent: string): string | undefined {
  return new RegExp(`BEGIN ${runSignerSection}-+\\s+(\\w+)`).exec(agent)?.[1]
}

/**
 * The content of a `.creds` file; undefined if the agent has no key to sign it.
 * @param agent the agent's own credentials
 * @param subject of the executor's calls: `meseta.executor.AGENT.FRAMEWORK.EXECUTOR.CONTAINER.call`
 */
export function runCredentials(agent: string, subject: string, nowMs: number): string | undefined {
  const seed = seedIn(agent)
  if (seed === undefined) return undefined
  const { nats } = claimsOf(agent) as { readonly nats: { readonly issuer_account: string } }
  const key = nkeys().createUser()
  const name = subject.split('.').slice(2, -1).join('.')
  const signer = nkeys().fromSeed(new TextEncoder().encode(seed))
  const user = { name, key, account: nats.issuer_account, expiresMs: undefined }
  const authorities = agent.slice(agent.indexOf('-----BEGIN CERTIFICATE'))
  return [...userSections(signer, user, nowMs), authorities].join('\n')
}
