import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { taskOfPrincipal } from '../../protocol/access/task-logins.ts'
import { loginTags } from '../../protocol/access/teams.ts'
import { isUntrusted } from '../adapters/nats/failures.ts'
import { CommandError } from '../base/command-error.ts'
import { claimsOf, isIssued, tagsOf } from '../security/broker/tokens.ts'
import { timestamp } from '../terminal/times.ts'

/**
 * The likely causes of a failed login; undefined if the refusal says all that is known.
 * @param file with the credentials
 */
export function explainRefusal(
  file: string,
  refusal: string,
  nowMs: number,
  cause?: unknown,
): string | undefined {
  const credentials = readFileSync(file, 'utf8')
  const { exp, name } = claimsOf(credentials)
  const renewal = tagsOf(credentials).includes(loginTags.team)
    ? `ask an administrator for "meseta team member login ${name}"`
    : `issue new ones with "meseta security issue ROLE ${name}"`
  if (typeof exp === 'number' && exp * 1000 <= nowMs)
    return `the credentials in ${file} have expired, on ${timestamp(exp * 1000)}: ${renewal}`
  if (!isIssued(credentials)) return undefined
  if (/authorization violation/i.test(refusal) && taskOfPrincipal(String(name)) !== undefined)
    return `${refusal}. The login of a task ends with that task, and a server that has just started does not know it yet`
  // The login of an agent never waits for a confirmation.
  if (/authorization violation/i.test(refusal) && basename(file) === 'agent.creds')
    return `${refusal}. The login ${name} may be revoked, as by "meseta security rotate agent". To get a new one, run the line here that "meseta join-token create agent" prints on a server. The tasks and volumes stay`
  if (/authorization violation/i.test(refusal))
    return `${refusal}. The login ${name} may be revoked. After a restore, it waits until an administrator runs "meseta security confirm"`
  if (isUntrusted(cause))
    return `${refusal}. If the keys of the cluster were replaced, ask an administrator for a new login`
  return undefined
}

/** By the subjects that the broker refuses: what a member may not do, and what she can do instead. */
const notForMembers = [
  [
    /\.framework\./,
    'run or watch a framework, as this command does',
    'To run a task: meseta job run --wait NAME -- COMMAND. For a shell: meseta run -it -- bash. For a framework of your own: meseta framework run',
  ],
  [
    /\.pid\./,
    'talk to the nodes of the cluster, as this command does',
    'Ask an administrator to run it.',
  ],
  [/\.offers\./, 'watch the offers of the cluster', 'To see why work waits: meseta queue'],
  [
    /\.(?:events\.|work\.event)/,
    'follow the events of the whole cluster',
    'The web UI shows those of your team.',
  ],
] as const

/**
 * @param file with the credentials
 * @param refusal one of the broker names a subject of the cluster
 */
export function explainToMember(
  file: string,
  refusal: string,
  cluster: string,
): CommandError | undefined {
  const subject = refusal.split(' ').find((word) => word.startsWith(`${cluster}.`)) ?? ''
  const [, what, instead] = notForMembers.find(([pattern]) => pattern.test(subject)) ?? []
  if (what === undefined || !tagsOf(readFileSync(file, 'utf8')).includes(loginTags.member))
    return undefined
  return new CommandError('DENIED', `the member of a team may not ${what}`, instead)
}
