/**
 * The authority of a cluster: a directory with its signing keys and a list of issued credentials.
 * Brokers hold only public data, and accounts in advance, so issuing credentials does not touch them.
 *
 * | file | content |
 * | --- | --- |
 * | `authority.json` | secret: signing keys; names and public keys of all users |
 * | `ca.pem`, `ca-key.pem` | the authority of the brokers' certificates; its key is secret |
 * | `brokers/NAME/` | all files of one broker |
 * | `credentials/NAME.creds` | secret: the login of one user |
 * | `credentials/NAME.toml` | configuration of the command for this user |
 */
import { chmodSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { nkeys } from '../transport/nats-keys.ts'
import {
  type Issued,
  isIsolated,
  type Keys,
  loginOf,
  newSeed,
  placeOf,
  revised,
  revisionLogin,
  tokensOf,
} from './accounts.ts'
import { type Broker, brokerFiles } from './brokers.ts'
import { isCertified, makeAuthority, makeCertificate } from './certificates.ts'
import { configurationOf, type Member } from './configuration.ts'
import { seedOf } from './keys.ts'
import { type Role, roleNames } from './roles.ts'
import { changeState, type Files, readState, writeWhole } from './store.ts'

export type { Issued }

/** The content of `authority.json`. */
interface State extends Keys {
  readonly brokers: readonly Broker[]
}

export interface NewAuthority {
  readonly cluster: string
  readonly masters: readonly string[]
  readonly brokers: readonly Broker[]
}

export interface NewUser {
  readonly role: Role
  readonly name: string
  readonly expires?: Date | undefined
}

interface Holder extends NewUser {
  /** The account that it had before a rotation. */
  readonly account?: string | undefined
}

export class Authority {
  readonly #directory: string
  #keys: State

  private constructor(directory: string, keys: State) {
    this.#directory = directory
    this.#keys = keys
  }

  /** Undefined if the directory has none. */
  static open(directory: string): Authority | undefined {
    const keys = readState<State>(directory)
    return keys && new Authority(directory, keys)
  }

  /** Creates the keys, the certificates, the files of the brokers, and the first credentials. */
  static create(
    directory: string,
    given: NewAuthority,
    users: readonly NewUser[],
    now: Date,
  ): Authority {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    chmodSync(directory, 0o700)
    const keys: State = {
      ...given,
      created: now.toISOString(),
      operator: seedOf(nkeys().createOperator()),
      accounts: { nodes: newSeed(), users: newSeed() },
      roles: Object.fromEntries(roleNames.map((role) => [role, newSeed()])) as Record<Role, string>,
      isolated: roleNames,
      issued: [],
    }
    const authority = new Authority(directory, revised(keys, 'the creation of the authority'))
    makeAuthority(authority.#certificates, `authority of ${given.cluster}`)
    for (const broker of given.brokers) authority.#certify(broker)
    authority.#change(() => users, now)
    return authority
  }

  get cluster(): string {
    return this.#keys.cluster
  }

  get masters(): readonly string[] {
    return this.#keys.masters
  }

  get brokers(): readonly Broker[] {
    return this.#keys.brokers
  }

  /** Oldest first, with revoked ones, but without those that a rotation replaced. */
  get issued(): readonly Issued[] {
    return this.#keys.issued
  }

  /** The credentials of a name, unless they are revoked. */
  find(name: string): Issued | undefined {
    return this.issued.find((each) => each.name === name && each.revoked === undefined)
  }

  /** Roles with a signing key from version 0.2, whose logins can receive the answers to others. */
  get outdated(): readonly Role[] {
    return roleNames.filter((role) => !isIsolated(this.#keys, role))
  }

  /**
   * The last change that brokers must load, and credentials that they accept only if they have.
   * Undefined if there was none since version 0.2.
   */
  revision(now: Date): { readonly change: string; readonly credentials: string } | undefined {
    const { revision } = this.#keys
    return revision && { change: revision.change, credentials: revisionLogin(revision, now) }
  }

  credentialsPath(name: string): string {
    return join(this.#directory, 'credentials', `${name}.creds`)
  }

  /** For `--config`. */
  configurationPath(name: string): string {
    return join(this.#directory, 'credentials', `${name}.toml`)
  }

  /** Addresses for `--nats`. */
  get servers(): string {
    return this.brokers.map(({ host, port }) => `tls://${host}:${port}`).join(',')
  }

  /** What a user needs to know about the cluster besides its credentials. */
  memberOf(role: Role, name: string): Member {
    const replicas = role === 'master' ? { replicas: this.masters.join(',') } : {}
    return { name, role, cluster: this.cluster, nats_url: this.servers, ...replicas }
  }

  /**
   * Writes new credentials over earlier ones with the same name. A copy of the earlier ones works
   * until they are revoked.
   * @returns whether brokers must reload first, because they knew no spare account
   */
  issue(user: NewUser, now: Date): boolean {
    let before: Keys['revision']
    this.#change(() => {
      before = this.#keys.revision
      return [user]
    }, now)
    return this.#keys.revision !== before
  }

  /** Revokes all credentials of a name. Takes effect when the brokers reload their files. */
  revoke(name: string, now: Date): void {
    const revoked = now.toISOString()
    this.#change(() => {
      const issued = this.issued.map((each) =>
        each.name === name && each.revoked === undefined ? { ...each, revoked } : each,
      )
      this.#keys = revised({ ...this.#keys, issued }, `the revocation of ${name}`)
      return []
    }, now)
  }

  /** Whether a broker lacks a certificate for its host, or has one that expires soon. */
  needsCertificates(now: Date): boolean {
    return this.brokers.some(
      (broker) => !isCertified(this.#certificatesOf(broker), broker.host, now),
    )
  }

  /** Replaces the lists of masters and brokers, and renews certificates that expire soon. */
  reshape({ masters, brokers }: Pick<NewAuthority, 'masters' | 'brokers'>, now: Date): void {
    for (const broker of brokers) {
      if (!isCertified(this.#certificatesOf(broker), broker.host, now)) this.#certify(broker)
    }
    this.#change(() => {
      this.#keys = revised({ ...this.#keys, masters, brokers }, 'the new masters and brokers')
      // Before the new state is saved: after a crash, the same command writes all of them again.
      for (const { name, role, revoked } of this.issued) {
        if (revoked !== undefined) continue
        const configuration = configurationOf(this.memberOf(role, name), this.credentialsPath(name))
        writeWhole(this.configurationPath(name), configuration, 0o644)
      }
      return []
    }, now)
  }

  /** Replaces a role's signing key and the credentials of all its users. Returns their names. */
  rotate(role: Role, now: Date): string[] {
    const names: string[] = []
    this.#change(() => {
      const former = this.issued.filter((each) => each.role === role && each.revoked === undefined)
      const latest = new Map(former.map((each) => [each.name, each]))
      const { roles, isolated = [], ...keys } = this.#keys
      const rotated = {
        ...keys,
        roles: { ...roles, [role]: newSeed() },
        isolated: [...new Set([...isolated, role])],
        // Part of the agents' credentials, so it leaks with them.
        ...(role === 'agent' && { runs: newSeed() }),
        issued: this.issued.filter((each) => !former.includes(each)),
      }
      this.#keys = revised(rotated, `the rotation of the role ${role}`)
      names.push(...latest.keys())
      return [...latest.values()].map(({ name, account, expires }) => ({
        role,
        name,
        account,
        expires: expires === undefined ? undefined : new Date(expires),
      }))
    }, now)
    return names
  }

  /**
   * Changes the directory atomically. Starts from its current contents, because another command
   * may have changed them.
   * @param edit changes the keys, and returns who gets credentials
   */
  #change(edit: () => readonly Holder[], now: Date): void {
    const created = this.#keys
    this.#keys = changeState<State>(this.#directory, (state = created) => {
      this.#keys = { runs: newSeed(), ...state }
      const credentials = edit().map((user) => this.#credentialsOf(user, now))
      return {
        state: this.#keys,
        files: Object.assign(this.#brokerFiles(now), ...credentials) as Files,
      }
    })
  }

  /** The account of a name: the one that it has, or the oldest spare one. */
  #accountOf({ role, name, account = this.find(name)?.account }: Holder): string | undefined {
    if (account !== undefined || placeOf(this.#keys, role) !== 'own') return account
    if (!this.#keys.spare?.length) this.#keys = revised(this.#keys, `the account of ${name}`)
    const [oldest, ...spare] = this.#keys.spare ?? []
    this.#keys = { ...this.#keys, spare }
    return oldest
  }

  #credentialsOf(holder: Holder, now: Date): Files {
    const { role, name, expires } = holder
    const account = this.#accountOf(holder)
    const terms = {
      ...(account !== undefined && { account }),
      issued: now.toISOString(),
      ...(expires && { expires: expires.toISOString() }),
    }
    const { key, sections } = loginOf(this.#keys, { name, role, ...terms }, now)
    this.#keys = { ...this.#keys, issued: [...this.issued, { name, role, key, ...terms }] }
    const authority = readFileSync(this.#certificates.certificate, 'utf8')
    return {
      [`credentials/${name}.creds`]: [...sections, authority].join('\n'),
      [`credentials/${name}.toml`]: configurationOf(
        this.memberOf(role, name),
        this.credentialsPath(name),
      ),
    }
  }

  get #certificates() {
    return {
      certificate: join(this.#directory, 'ca.pem'),
      key: join(this.#directory, 'ca-key.pem'),
    }
  }

  brokerDirectory({ name }: Broker): string {
    return join(this.#directory, 'brokers', name)
  }

  #certificatesOf(broker: Broker) {
    const directory = this.brokerDirectory(broker)
    return { certificate: join(directory, 'cert.pem'), key: join(directory, 'key.pem') }
  }

  #certify(broker: Broker): void {
    mkdirSync(this.brokerDirectory(broker), { recursive: true })
    const hosts = [broker.host, 'localhost', '127.0.0.1']
    makeCertificate(this.#certificates, this.#certificatesOf(broker), hosts)
  }

  #brokerFiles(now: Date): Files {
    const accounts = tokensOf(this.#keys, now)
    const authority = readFileSync(this.#certificates.certificate, 'utf8')
    const files = this.brokers.flatMap((broker) => {
      const directory = this.brokerDirectory(broker)
      const own = brokerFiles(broker, { brokers: this.brokers, directory, ...accounts })
      return Object.entries({ ...own, 'ca.pem': authority }).map(
        ([file, content]) => [`brokers/${broker.name}/${file}`, content] as const,
      )
    })
    return Object.fromEntries(files)
  }
}
