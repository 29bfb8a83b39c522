/**
 * The accounts and credentials of tasks (protocol/access/task-logins.ts). The account is what confines a task:
 * the actors of a role share one, and any other login has its own. It imports only the subjects of its
 * frameworks and jobs, so nothing else of the cluster exists there.
 */
import { createHash } from 'node:crypto'
import { principalOfTask, type TaskLogin } from '../../../protocol/access/task-logins.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { Random } from '../../runtime/ports.ts'
import { keyOf, publicKeyFrom, seedFrom } from './keys.ts'
import { sharedSubjects } from './roles.ts'
import { type Account, type Permissions, userSections } from './tokens.ts'

/** What is the same for all logins of a cluster. */
export interface Issuer {
  readonly cluster: string
  /** Public key of the account of the nodes. */
  readonly issuer: string
  /** Of the authority, in PEM. */
  readonly certificate: string
}

export interface WantedLogin extends Omit<TaskLogin, 'key' | 'issuer'> {
  /** The only user that its framework and its jobs may run tasks as. */
  readonly user: string
  readonly reserves?: boolean
}

/** The secret half of the signing key is dropped here, so nobody can sign another login with it. */
export function issueTaskLogin(
  { cluster, issuer, certificate }: Issuer,
  { user, reserves = false, ...wanted }: WantedLogin,
  random: Pick<Random, 'bytes'>,
  nowMs: number,
): { readonly login: TaskLogin; readonly credentials: string } {
  const signer = keyOf(seedFrom('A', random.bytes(32)))
  const key = keyOf(seedFrom('U', random.bytes(32)))
  const login = { ...wanted, issuer, key: signer.getPublicKey() }
  const name = principalOfTask({
    role: login.role,
    ...(login.framework !== undefined && { user, reserves }),
    ...(login.jobs && { user, jobs: true }),
  })
  const claims = { name, key, account: accountOf(login), expiresMs: undefined }
  const permissions = permissionsOf(cluster, login)
  const sections = userSections(signer, { ...claims, isolation: 'own-account', permissions }, nowMs)
  return { login, credentials: [...sections, certificate].join('\n') }
}

/** @param issuer logins from before a replacement of the keys have another, and are left out */
export function accountsOfTasks(
  cluster: string,
  issuer: string,
  logins: readonly TaskLogin[],
): Account[] {
  const valid = logins.filter((login) => login.issuer === issuer)
  return [...Map.groupBy(valid, accountOf)].map(([key, own]) => {
    const frameworks = [...new Set(own.flatMap(({ framework }) => framework ?? []))].sort()
    const services = [
      ...(frameworks.length > 0 ? servicesOfFrameworks(cluster, frameworks) : []),
      ...(own.some(({ jobs }) => jobs) ? servicesOfJobs(cluster) : []),
    ]
    return {
      name: 'tasks',
      key,
      signingKeys: own.map((login) => login.key).sort(),
      ...(services.length > 0 && {
        imports: { services, streams: streamsOfFrameworks(cluster, frameworks), from: issuer },
      }),
      revocations: {},
    }
  })
}

/**
 * A digest stands for the public key, so nobody has the secret one. Servers compute it themselves: a
 * list that could name any account could replace the nodes' account.
 */
export function accountOf({ issuer, role, actors, key }: TaskLogin): string {
  const owner = actors ? `role ${role}` : `task ${key}`
  return publicKeyFrom('A', createHash('sha256').update(`${issuer} ${owner}`).digest())
}

function servicesOfFrameworks(cluster: string, frameworks: readonly string[]): string[] {
  const of = subjects(cluster)
  return [of.masterCall, ...frameworks.map(of.frameworkCall)]
}

function streamsOfFrameworks(cluster: string, frameworks: readonly string[]): string[] {
  const of = subjects(cluster)
  return frameworks.length > 0 ? [of.events('leader'), ...frameworks.map(of.frameworkEvent)] : []
}

function servicesOfJobs(cluster: string): string[] {
  return [subjects(cluster).workCall, `${cluster}.agent.*.call`]
}

/** The account has no way to the cluster's other services. With these, the broker says so. */
function permissionsOf(cluster: string, { framework, jobs }: TaskLogin): Permissions {
  const { masterCall, frameworkCalls } = subjects(cluster)
  const open = [
    ...(framework === undefined ? [] : [masterCall, frameworkCalls]),
    ...(jobs ? servicesOfJobs(cluster) : []),
  ]
  const deny = sharedSubjects(cluster).services.filter((subject) => !open.includes(subject))
  // In a shared account, another task could otherwise pose as the master.
  return { publish: ['>'], subscribe: ['>'], deny: [...deny, `${cluster}.framework.*.event`] }
}
