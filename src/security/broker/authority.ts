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
import { join } from 'node:path'
import { loginTags } from '../../../protocol/access/teams.ts'
import { defined } from '../../base/defined.ts'
import { hostPortText } from '../../base/input/address.ts'
import {
  accountOfRole,
  type Issued,
  isIsolated,
  type Keys,
  keyEndsOf,
  loginOf,
  revised,
  revisionLogin,
  rolesOf,
  withNewKey,
} from './accounts.ts'
import { accountsConf, type Broker, hasRoutes, natsConf } from './brokers.ts'
import {
  isCertified,
  isForeign,
  renewAuthority,
  renewalReason,
  withAuthority,
} from './certificates.ts'
import { configurationOf, type Member, readConfiguration } from './configuration.ts'
import type { KeyPorts } from './ports.ts'
import { systemKeyPorts } from './ports.ts'
import { type Role, roleNames } from './roles.ts'
import { changeState, type Files, readIn, readState } from './store.ts'
import { agentLoginOf } from './unlisted.ts'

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
  /** For a member. Default: the tags of her present login. */
  readonly tags?: readonly string[] | undefined
  readonly host?: Issued['host'] | undefined
}

interface Holder extends NewUser {
  /** The account that it had before a rotation. */
  readonly account?: string | undefined
  readonly replaces?: Issued['replaces'] | undefined
}

/** The servers keep all logins in one document, so it must not grow with each rotation. */
const replacedKeysMax = 3

export class Authority {
  readonly ports: KeyPorts
  readonly #directory: string
  readonly #isDraft: boolean
  #keys: State

  private constructor(directory: string, keys: State, ports: KeyPorts, isDraft = false) {
    this.#isDraft = isDraft
    this.ports = ports
    this.#directory = directory
    this.#keys = keys
  }

  /** Undefined if the directory has none. */
  static open(directory: string, ports: KeyPorts = systemKeyPorts): Authority | undefined {
    const keys = readState<State>(directory, ports.files)
    return keys && new Authority(directory, keys, ports)
  }

  /** Opens a temporary copy of a shared authority. It skips the files that each server makes for itself. */
  static openDraft(directory: string, ports: KeyPorts): Authority {
    return new Authority(directory, readState<State>(directory, ports.files)!, ports, true)
  }

  /** Creates the keys, the certificates, the files of the brokers, and the first credentials. */
  static create(
    directory: string,
    given: NewAuthority,
    users: readonly NewUser[],
    now: Date,
    ports: KeyPorts = systemKeyPorts,
  ): Authority {
    const { files, natsKeys, certificates } = ports
    const newSeed = () => natsKeys.newSeed('Account')
    files.makeDirectory(directory, 0o700)
    files.setMode(directory, 0o700)
    const keys: State = {
      ...given,
      created: now.toISOString(),
      operator: natsKeys.newSeed('Operator'),
      accounts: { nodes: newSeed(), users: newSeed() },
      roles: Object.fromEntries(roleNames.map((role) => [role, newSeed()])),
      isolated: roleNames,
      issued: [],
    }
    const authority = new Authority(directory, keys, ports)
    authority.#revise(keys, 'the creation of the authority')
    certificates.makeAuthority(authority.#certificates, `authority of ${given.cluster}`)
    for (const broker of given.brokers) authority.#certify(broker)
    authority.#change(() => users, now)
    return authority
  }

  get directory(): string {
    return this.#directory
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

  /** One entry for each name that is not revoked. */
  get holders(): Issued[] {
    const valid = this.issued.filter(({ revoked }) => revoked === undefined)
    return [...new Map(valid.map((each) => [each.name, each])).values()]
  }

  /** The credentials of a name, unless they are revoked. */
  find(name: string): Issued | undefined {
    return this.issued.find((each) => each.name === name && each.revoked === undefined)
  }

  /** The login with a public key: from the list, or else from its token if that is an agent's. */
  identify(key: string, token = ''): Issued | undefined {
    const login =
      this.issued.find((each) => each.key === key) ??
      agentLoginOf(this.#keys, token, this.ports.natsKeys)
    return login?.key === key ? login : undefined
  }

  /** Roles whose signing key is so old that their logins can receive the answers to others. */
  get outdated(): readonly Role[] {
    return rolesOf(this.#keys).filter((role) => !isIsolated(this.#keys, role))
  }

  /**
   * The last change that brokers must load, and credentials that they accept only if they have.
   * Undefined if there was none since revisions are recorded.
   */
  revision(now: Date): { readonly change: string; readonly credentials: string } | undefined {
    const { revision } = this.#keys
    return (
      revision && {
        change: revision.change,
        credentials: revisionLogin(revision, now, this.ports.natsKeys),
      }
    )
  }

  /** The same credentials for the changes before it, newest first. */
  earlierRevisions(
    now: Date,
  ): Array<{ readonly credentials: string; readonly lastRevoked: string }> {
    const { revision } = this.#keys
    if (revision?.earlier === undefined) return []
    return revision.earlier.map(({ key, lastRevoked }) => ({
      credentials: revisionLogin({ ...revision, key }, now, this.ports.natsKeys),
      lastRevoked,
    }))
  }

  /** The certificate of the authority, for clients. */
  get certificatePath(): string {
    return this.#certificates.certificate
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
    return this.brokers.map(({ host, port }) => `tls://${hostPortText(host, port)}`).join(',')
  }

  /** What a user needs to know about the cluster besides its credentials. */
  memberOf(role: Role, name: string): Member {
    const replicas = role === 'master' ? { replicas: this.masters.join(',') } : {}
    return { name, role, cluster: this.cluster, nats_url: this.servers, ...replicas }
  }

  /**
   * Writes new credentials over earlier ones with the same name. A copy of the earlier ones works
   * until they are revoked.
   * @returns whether brokers must reload first, because they knew no spare account, its role
   * or its name
   */
  issue(user: NewUser, now: Date): boolean {
    let before: Keys['revision']
    this.#change(() => {
      before = this.#keys.revision
      if (this.#keys.roles[user.role] === undefined)
        this.#revise(
          withNewKey(this.#keys, user.role, this.ports.natsKeys),
          `the new role ${user.role}`,
        )
      // Files without a revision let masters talk only to those in the list.
      if (before === undefined && user.role === 'master' && !this.masters.includes(user.name))
        this.#revise(this.#keys, `the new master ${user.name}`)
      const isRestricted = ['framework', 'node', 'admin'].includes(user.role)
      return [isRestricted ? { ...user, tags: [loginTags.restricted] } : user]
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
      this.#revise({ ...this.#keys, issued }, `the revocation of ${name}`)
      return []
    }, now)
  }

  /** Whether a broker lacks a certificate for its host, or has one that expires soon. */
  needsCertificates(now: Date): boolean {
    return this.brokers.some(
      (broker) => !isCertified(this.#certificatesOf(broker), broker.host, now),
    )
  }

  /** A sentence for each certificate that needs a renewal. */
  dueCertificates(now: Date): string[] {
    const all = [
      ['the authority', this.#certificates] as const,
      ...this.brokers.map(
        (each) => [`the broker ${each.name}`, this.#certificatesOf(each)] as const,
      ),
    ]
    return all.flatMap(([owner, files]) => {
      const reason = renewalReason(files, now)
      return reason === undefined ? [] : [`the certificate of ${owner} ${reason}`]
    })
  }

  /** Renews all certificates. Copies of the earlier ones, as in credentials, stay valid. */
  renew(now: Date): void {
    this.#change((files) => {
      renewAuthority(this.#certificates)
      for (const broker of this.brokers) {
        if (!isForeign(this.#certificatesOf(broker), this.#certificates)) this.#certify(broker)
      }
      this.#revise(this.#keys, 'the renewal of the certificates')
      const authority = this.ports.files.read(this.certificatePath)
      for (const { name } of this.holders) {
        const path = `credentials/${name}.creds`
        const present = this.#read(path)
        if (present !== '') files[path] = withAuthority(present, authority)
      }
      return []
    }, now)
  }

  /**
   * Replaces the lists of masters and brokers, and renews certificates that expire soon.
   * @returns the brokers that need a restart, because a reload cannot apply their new file
   */
  reshape({ masters, brokers }: Pick<NewAuthority, 'masters' | 'brokers'>, now: Date): Broker[] {
    const confOf = ({ name }: Broker) => this.#read(`brokers/${name}/nats.conf`)
    const single = brokers.filter((each) => confOf(each) !== '' && !hasRoutes(confOf(each)))
    for (const broker of brokers) {
      if (!isCertified(this.#certificatesOf(broker), broker.host, now)) this.#certify(broker)
    }
    this.#change((files) => {
      this.#revise({ ...this.#keys, masters, brokers }, 'the last "security init"')
      for (const { name, role } of this.holders)
        Object.assign(files, this.#configuration(role, name))
      return []
    }, now)
    return single.filter((each) => hasRoutes(confOf(each)))
  }

  /**
   * Makes a change that brokers must load, and that needs no new credentials or certificates.
   * @param change as in `the restore`
   */
  amend(change: string, edit: (keys: State) => State, now: Date): void {
    this.#change(() => {
      this.#revise(edit(this.#keys), change)
      return []
    }, now)
  }

  /** Replaces a role's signing key and the credentials of all its users. Returns their names. */
  rotate(role: Role, now: Date): string[] {
    const names: string[] = []
    this.#change(() => {
      const holders = this.holders.filter((each) => each.role === role)
      const valid = Map.groupBy(
        this.issued.filter(({ revoked }) => revoked === undefined),
        ({ name }) => name,
      )
      const keysOf = (name: string) => valid.get(name)?.flatMap(keyEndsOf).slice(-replacedKeysMax)
      const rotated = {
        ...withNewKey(this.#keys, role, this.ports.natsKeys),
        // Part of the agents' credentials, so it leaks with them.
        ...(role === 'agent' && { runs: this.ports.natsKeys.newSeed('Account') }),
        issued: this.issued.filter((each) => each.role !== role || each.revoked !== undefined),
      }
      this.#revise(rotated, `the rotation of the role ${role}`)
      names.push(...holders.map(({ name }) => name))
      return holders.map(({ name, account, expires, tags, host }) => ({
        role,
        name,
        account,
        tags,
        host,
        replaces: role === 'agent' ? keysOf(name) : undefined,
        expires: expires === undefined ? undefined : new Date(expires),
      }))
    }, now)
    return names
  }

  /**
   * Changes the directory atomically. Starts from its current contents, because another command
   * may have changed them.
   * @param edit changes the keys, may add files to write, and returns who gets credentials
   */
  #change(edit: (files: Record<string, string>) => readonly Holder[], now: Date): void {
    const created = this.#keys
    this.#keys = changeState<State>(
      this.#directory,
      (state = created) => {
        this.#keys = { runs: this.ports.natsKeys.newSeed('Account'), ...state }
        const files = {}
        for (const holder of edit(files)) Object.assign(files, this.#credentialsOf(holder, now))
        return { state: this.#keys, files: { ...this.#brokerFiles(state.brokers), ...files } }
      },
      this.ports.files,
    )
  }

  /** Records a change that brokers must load. */
  #revise(keys: State, change: string): void {
    this.#keys = revised(keys, change, this.ports.natsKeys)
  }

  #read(path: string): string {
    return readIn(this.#directory, path, this.ports.files)
  }

  #configuration(role: Role, name: string): Files {
    if (this.#isDraft) return {}
    const present = readConfiguration(this.configurationPath(name), this.ports.files)
    const text = configurationOf(this.memberOf(role, name), this.credentialsPath(name), present)
    return { [`credentials/${name}.toml`]: text }
  }

  /** The account of a name: the one that it has, or the oldest spare one. */
  #accountOf({ role, name, account = this.find(name)?.account }: Holder): string | undefined {
    if (account !== undefined || accountOfRole(this.#keys, role) !== 'own') return account
    if (!this.#keys.spare?.length) this.#revise(this.#keys, `the account of ${name}`)
    const [oldest, ...spare] = this.#keys.spare ?? []
    this.#keys = { ...this.#keys, spare }
    return oldest
  }

  #credentialsOf(holder: Holder, now: Date): Files {
    const { role, name, expires, host } = holder
    const ofMember = () => this.find(name)?.tags ?? [loginTags.member]
    const tags = holder.tags ?? (role === 'member' ? ofMember() : undefined)
    const account = this.#accountOf(holder)
    const terms = {
      ...(account !== undefined && { account }),
      ...(tags && { tags }),
      issued: now.toISOString(),
      ...(expires && { expires: expires.toISOString() }),
    }
    const { key, sections } = loginOf(
      this.#keys,
      { name, role, ...terms },
      now,
      this.ports.natsKeys,
    )
    const login = { name, role, key, ...terms, ...defined({ host, replaces: holder.replaces }) }
    this.#keys = { ...this.#keys, issued: [...this.issued, login] }
    const authority = this.ports.files.read(this.#certificates.certificate)
    return {
      [`credentials/${name}.creds`]: [...sections, authority].join('\n'),
      ...this.#configuration(role, name),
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
    this.ports.files.makeDirectory(this.brokerDirectory(broker))
    const hosts = [broker.host, 'localhost', '127.0.0.1']
    this.ports.certificates.makeCertificate(this.#certificates, this.#certificatesOf(broker), hosts)
  }

  #brokerFiles(former: readonly Broker[]): Files {
    const { brokers } = this
    if (this.#isDraft || brokers.length === 0) return {}
    const tokens = this.ports.tokensOf(this.#keys)
    const authority = this.ports.files.read(this.certificatePath)
    const files = brokers.flatMap((broker) => {
      const topology = { brokers, former, directory: this.brokerDirectory(broker) }
      const edits = {
        'nats.conf': (text: string) => natsConf(broker, topology, text),
        'accounts.conf': (text: string) => accountsConf(tokens, text),
        'ca.pem': (text: string) => withAuthority(text, authority),
      }
      return Object.entries(edits).map(([file, edit]) => {
        const path = `brokers/${broker.name}/${file}`
        return [path, edit(this.#read(path))] as const
      })
    })
    return Object.fromEntries(files)
  }
}
