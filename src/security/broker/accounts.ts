/** The keys of a cluster, and the accounts and users that they sign. */

import type { TaskLogin } from '../../../protocol/access/task-logins.ts'
import { keyEnd } from '../../../protocol/hosts/servers.ts'
import { privateInboxTag } from '../../adapters/nats/user-token.ts'
import type { Tokens } from './brokers.ts'
import type { NatsKeys } from './keys.ts'
import { systemNatsKeys } from './keys.ts'
import {
  exportedSubjects,
  permissionsOf,
  type Role,
  roleNames,
  roles,
  runPermissions,
  sharedSubjects,
} from './roles.ts'
import { runSignerSection } from './runs.ts'
import { accountsOfTasks } from './task-logins.ts'
import { type Account, accountToken, operatorToken, section, userSections } from './tokens.ts'

export interface Issued {
  readonly name: string
  readonly role: Role
  /** Public key. */
  readonly key: string
  /** Public key of the account that this name has to itself, if any. */
  readonly account?: string
  /** Times are ISO 8601. */
  readonly issued: string
  readonly expires?: string
  readonly revoked?: string
  /** The `loginTags` in its token. The oldest logins of members have none. */
  readonly tags?: readonly string[]
  /** For the proxy that a host's daemon runs: that host. The login ends when the host leaves. */
  readonly host?: string
  /** The time of a restore. Brokers refuse the login until an administrator confirms it. */
  readonly waiting?: string
  /** The public key that signed it, if its role got another one in a restore (waiting.ts). */
  readonly signer?: string
  /** For an agent: the `keyEnd` of the logins that rotations have replaced with this one. */
  readonly replaces?: readonly string[]
  /** For an agent's that is revoked: its host was declared lost, and must end its tasks. */
  readonly lost?: true
}

/** The ends of all keys that the host of a login may have: it misses a rotation while it is away. */
export function keyEndsOf({ key, replaces = [] }: Issued): string[] {
  return [...replaces, keyEnd(key)]
}

/** Keys are seeds. The oldest authorities may lack the optional members. */
export interface Keys {
  readonly cluster: string
  /** Part of the operator's token. A running broker accepts no other system account. */
  readonly created: string
  readonly masters: readonly string[]
  /** The nodes that store these keys, if servers share them. */
  readonly replicas?: readonly string[]
  readonly operator: string
  readonly accounts: Readonly<Record<'nodes' | 'users', string>>
  /** A role that is newer than the authority gets its key with its first login. */
  readonly roles: Readonly<Partial<Record<Role, string>>>
  /**
   * Roles whose logins have private inboxes or accounts of their own. Any other role gets
   * them with its next key, because its credentials in use and the running brokers have neither.
   */
  readonly isolated?: readonly Role[]
  /** Public keys of accounts that wait for a login, oldest first. */
  readonly spare?: readonly string[]
  /** Agents sign the credentials of single executors with it. */
  readonly runs?: string
  /** A signing key that changes whenever brokers must reload. Only those that did accept it. */
  readonly revision?: Revision
  readonly issued: readonly Issued[]
}

interface Revision {
  /** Public key of an account that has no other use. */
  readonly account: string
  readonly key: string
  /** What changed last, as in `the revocation of eve`. */
  readonly change: string
  /** The time of the last revocation that it includes; empty if there was none. */
  readonly lastRevoked?: string
  /** The revisions before it, newest first. They tell how far behind a broker is. */
  readonly earlier?: ReadonlyArray<{ readonly key: string; readonly lastRevoked: string }>
}

const earlierRevisionsMax = 10

/** Brokers learn accounts only by a reload, so they get this many in advance. */
const spareAccounts = 100

export function isIsolated({ isolated = [] }: Keys, role: Role): boolean {
  return isolated.includes(role)
}

export function rolesOf(keys: Keys): Role[] {
  return roleNames.filter((role) => keys.roles[role] !== undefined)
}

/** Gives a role a new signing key. Brokers must load it. */
export function withNewKey<K extends Keys>(keys: K, role: Role, { newSeed }: NatsKeys): K {
  const isolated = [...new Set([...(keys.isolated ?? []), role])]
  return { ...keys, roles: { ...keys.roles, [role]: newSeed('Account') }, isolated }
}

/** Where the logins of a role are. */
export function accountOfRole(keys: Keys, role: Role): 'nodes' | 'users' | 'own' {
  if (isIsolated(keys, role)) return roles[role].account
  return role === 'operator' || role === 'framework' ? 'users' : 'nodes'
}

/** Records a change that brokers must load. That is also the occasion to add spare accounts. */
export function revised<K extends Keys>(keys: K, change: string, { newSeed, keyOf }: NatsKeys): K {
  const newAccount = () => keyOf(newSeed('Account')).getPublicKey()
  const { spare = [], revision } = keys
  const wanted = roleNames.some((role) => accountOfRole(keys, role) === 'own') ? spareAccounts : 0
  const earlier = revision
    ? [{ key: revision.key, lastRevoked: revision.lastRevoked ?? '' }, ...(revision.earlier ?? [])]
    : []
  return {
    ...keys,
    spare: [...spare, ...Array.from({ length: wanted - spare.length }, newAccount)],
    revision: {
      account: revision?.account ?? newAccount(),
      key: newSeed('Account'),
      change,
      lastRevoked:
        keys.issued
          .map(({ revoked = '' }) => revoked)
          .sort()
          .at(-1) ?? '',
      earlier: earlier.slice(0, earlierRevisionsMax),
    },
  }
}

/** A new user: its public key, and the sections of its `.creds` file. */
export function loginOf(
  keys: Keys,
  { name, role, account, expires, tags = [] }: Omit<Issued, 'key'>,
  now: Date,
  { newSeed, keyOf }: NatsKeys,
): { readonly key: string; readonly sections: readonly string[] } {
  const accountName = accountOfRole(keys, role)
  const isolation = accountName === 'own' ? 'own-account' : privateInboxTag
  const key = keyOf(newSeed('User'))
  const user = {
    name,
    key,
    account: accountName === 'own' ? account! : keyOf(keys.accounts[accountName]).getPublicKey(),
    expiresMs: expires === undefined ? undefined : Date.parse(expires),
    isolation: isIsolated(keys, role) ? isolation : undefined,
    tags,
  } as const
  const sections = [
    ...userSections(keyOf(keys.roles[role]!), user, now.getTime()),
    ...(role === 'agent' ? [section(runSignerSection, keys.runs ?? '')] : []),
  ]
  return { key: key.getPublicKey(), sections }
}

/** Credentials that a broker accepts only if it has loaded this revision. They reach nothing. */
export function revisionLogin(
  { account, key: signer }: Revision,
  now: Date,
  { newSeed, keyOf }: NatsKeys,
): string {
  const key = keyOf(newSeed('User'))
  const user = { name: 'revision', key, account, expiresMs: undefined }
  return userSections(keyOf(signer), user, now.getTime()).join('')
}

/** The signed tokens from which brokers learn the operator and, by public key, the accounts. */
export function tokensOf(keys: Keys, tasks: readonly TaskLogin[] = []): Tokens {
  // A fixed date, so that a reload leaves alone the accounts that have not changed.
  const createdMs = Date.parse(keys.created)
  const operator = systemNatsKeys.keyOf(keys.operator)
  const accounts = [
    ...accountsOf(keys, systemNatsKeys),
    ...accountsOfTasks(keys.cluster, issuerOf(keys), tasks),
  ]
  const tokens = accounts.map((account) => [
    account.key,
    accountToken(operator, account, createdMs),
  ])
  return {
    operator: operatorToken(operator, keys.cluster, createdMs),
    accounts: Object.fromEntries(tokens),
  }
}

/** The public key of the account of the nodes. */
export function issuerOf(keys: Keys, { keyOf }: NatsKeys = systemNatsKeys): string {
  return keyOf(keys.accounts.nodes).getPublicKey()
}

/** The accounts with their signing keys and revocations, which decide whom a broker admits. */
export function accountsOf(keys: Keys, natsKeys: NatsKeys): Account[] {
  const { keyOf } = natsKeys
  const { cluster, masters, replicas = [], issued, runs, revision, spare = [] } = keys
  const scopeOf = (role: Role, key: string) => {
    const inbox = isIsolated(keys, role) ? 'private' : 'shared'
    return {
      role,
      key,
      permissions: permissionsOf(cluster, [...masters, ...replicas], inbox)[role],
    }
  }
  const signersIn = (accountName: ReturnType<typeof accountOfRole>) =>
    rolesOf(keys)
      .filter((role) => accountOfRole(keys, role) === accountName)
      .map((role) => scopeOf(role, keyOf(keys.roles[role]!).getPublicKey()))
  const confirmed = issued.filter(({ signer, waiting, revoked }) => signer && !waiting && !revoked)
  const formerSignersIn = (own: string | undefined) => {
    const logins = confirmed.filter(({ account }) => account === own)
    const roleBySigner = new Map(logins.map(({ signer, role }) => [signer!, role]))
    return [...roleBySigner].map(([key, role]) => scopeOf(role, key))
  }
  const revokedIn = (own: string | undefined) =>
    Object.fromEntries(
      issued.flatMap(({ key, account, issued: since, waiting, revoked = waiting }) =>
        revoked === undefined || account !== own
          ? []
          : // Brokers keep a login that is younger than its revocation, and clocks can go back.
            [[key, Math.ceil(Math.max(Date.parse(revoked), Date.parse(since)) / 1000)]],
      ),
    )
  const signer = (role: string, seed: string) => ({
    role,
    key: keyOf(seed).getPublicKey(),
    permissions: runPermissions(cluster),
  })
  const nodes = issuerOf(keys, natsKeys)
  const exported = exportedSubjects(cluster)
  const ofOwn = signersIn('own')
  const own = new Set([...issued.flatMap(({ account }) => account ?? []), ...spare])
  const ofRevision = revision && {
    name: 'revision',
    key: revision.account,
    signingKeys: [signer('revision', revision.key)],
    revocations: {},
  }
  return [
    {
      name: 'nodes',
      key: nodes,
      signingKeys: [
        ...signersIn('nodes'),
        ...formerSignersIn(undefined),
        ...(runs === undefined ? [] : [signer('run', runs)]),
      ],
      exports: exported,
      revocations: revokedIn(undefined),
    },
    {
      name: 'users',
      key: keyOf(keys.accounts.users).getPublicKey(),
      signingKeys: signersIn('users'),
      imports: { ...sharedSubjects(cluster), from: nodes },
      revocations: revokedIn(undefined),
    },
    ...(ofRevision === undefined ? [] : [ofRevision]),
    ...[...own].map((key) => ({
      name: 'login',
      key,
      signingKeys: [...ofOwn, ...formerSignersIn(key)],
      imports: { ...exported, from: nodes },
      revocations: revokedIn(key),
    })),
  ]
}
