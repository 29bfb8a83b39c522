/**
 * All subjects of a cluster. No other code builds subjects.
 *
 * An id becomes one token of a subject. Mesos allows characters in ids that NATS reserves, so they
 * are percent-encoded. `token` and `untoken` are inverses for every well-formed string.
 */

/** The kinds of `<c>.events.<kind>.<id>`. */
export type EventKind = 'task' | 'agent' | 'framework' | 'leader'

/**
 * The address of an executor: its agent, framework and container. The container distinguishes a
 * dead program from its successor with the same id.
 */
export interface ExecutorAddress {
  readonly agent: string
  readonly framework: string
  readonly executor: string
  readonly container: string
}

/** Replaces the id of a framework that has none yet: `<c>.framework.new.call`. */
export const newFramework = 'new'

/** Default cluster name. */
export const defaultCluster = 'meseta'

const clusterNamePattern = /^[A-Za-z0-9_-]{1,64}$/

/** Why a text cannot be the name of a cluster; undefined if it can. */
export function clusterNameProblem(name: string): string | undefined {
  return clusterNamePattern.test(name)
    ? undefined
    : `a cluster name is 1 to 64 letters, digits, "-" and "_", not ${JSON.stringify(name.slice(0, 80))}`
}

/**
 * Characters that must be escaped in a token: separators, wildcards, the escape itself, blanks,
 * control characters.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it looks for
const reserved = /[.*>%\s\u0000-\u001f\u007f-\u009f]/u
const reservedAll = new RegExp(reserved, 'gu')

/** The token of the empty string. No other string has this token. */
const emptyToken = '%'

/**
 * Converts any text to one subject token. Lone surrogates become U+FFFD, as in every UTF-8
 * encoding.
 */
export function token(text: string): string {
  if (text === '') return emptyToken
  if (!reserved.test(text)) return text
  return text.replaceAll(reservedAll, (character) => {
    let escaped = ''
    for (const byte of Buffer.from(character)) {
      escaped += `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
    }
    return escaped
  })
}

/** The text of a token; undefined if `token` did not make it. */
export function untoken(encoded: string): string | undefined {
  if (encoded === emptyToken) return ''
  if (!encoded.includes('%')) return encoded === '' ? undefined : encoded
  try {
    const text = decodeURIComponent(encoded)
    // Accepts only the canonical form, so that a client limited to one id cannot use another
    // spelling of it.
    return token(text) === encoded ? text : undefined
  } catch {
    return undefined
  }
}

/** Where the members of a group of actors announce themselves. */
export function groupSubject(cluster: string, group: string): string {
  return `${cluster}.group.${token(group)}`
}

/**
 * Builders, patterns and parsers for the subjects of one cluster. Parsers return undefined for
 * other subjects.
 */
export interface Subjects {
  readonly cluster: string
  /** Mailbox of an actor. */
  pid(node: string, id: string): string
  /** All mailboxes of a node. A node has no other subscription. */
  nodeWildcard(node: string): string
  /** The same mailbox, for messages from nearby nodes, which use their own connection. */
  near(node: string, id: string): string
  nearWildcard(node: string): string
  /**
   * The same mailbox, for messages whose sender the broker guarantees: only the sender may publish
   * on this subject.
   */
  vouched(from: string, node: string, id: string): string
  vouchedWildcard(node: string): string
  /** The sender in such a subject. */
  voucherIn(subject: string): string | undefined
  /** Parses the subject of any kind of mailbox. */
  parsePid(subject: string): { readonly node: string; readonly id: string } | undefined

  /** Where a node lists its actors. */
  nodeActors(node: string): string
  /** Where a node returns its last log lines, and changes its log level. */
  nodeLog(node: string): string

  /** Where a framework calls the leading master. `newFramework` before it has an id. */
  frameworkCall(framework: string): string
  /** Where a framework receives events. */
  frameworkEvent(framework: string): string
  /** Where operators receive a framework's offers while they watch them. */
  offers(framework: string): string
  /** All frameworks' offers. */
  readonly allOffers: string
  /** The framework in such a subject. */
  parseOffers(subject: string): string | undefined
  /** All frameworks' calls: the subscription of the leading master. */
  readonly frameworkCalls: string
  /** The framework id in the subject of a call (`newFramework` if there is none). */
  parseFrameworkCall(subject: string): string | undefined

  /** Where an executor calls its agent. */
  executorCall(address: ExecutorAddress): string
  /** Where an executor receives events. */
  executorEvent(address: ExecutorAddress): string

  /** Operator API of the leading master. */
  readonly masterCall: string
  /** Operator API of an agent. */
  agentCall(agent: string): string
  /** Where clients ask for the leading master, which answers. */
  readonly leader: string
  /** Where operators call the scheduler of services and jobs. */
  readonly workCall: string
  /** Where that scheduler tells proxies how services are reached. */
  readonly workEvent: string
  /** Where proxies ask that scheduler for routes and their certificates, and for nothing else. */
  readonly workRoutes: string
  /** Where servers ask that scheduler for the logins of tasks. */
  readonly workLogins: string
  /** Where agents request files that were sent to that scheduler. */
  readonly workFile: string
  /** Where agents request the names of services from that scheduler. */
  readonly workNames: string
  /** Where it tells them about changes of those names. */
  readonly namesEvent: string

  /** Where an event is published. */
  event(kind: EventKind, id: string): string
  /** All events, or the events of one kind. */
  events(kind?: EventKind): string
  parseEvent(subject: string): { readonly kind: string; readonly id: string } | undefined
}

/**
 * The subjects of a cluster.
 * @throws RangeError for an invalid name; check input with `clusterNameProblem` first
 */
export function subjects(cluster: string): Subjects {
  const problem = clusterNameProblem(cluster)
  if (problem) throw new RangeError(problem)

  const executor = ({ agent, ...rest }: ExecutorAddress, end: string) => {
    const own = [rest.framework, rest.executor, rest.container].map(token).join('.')
    return `${cluster}.executor.${token(agent)}.${own}.${end}`
  }

  /** The decoded tokens at `indices`, if the subject has this length and these fixed tokens. */
  const parse = (subject: string, pattern: readonly (string | null)[]): string[] | undefined => {
    const tokens = subject.split('.')
    if (tokens.length !== pattern.length) return undefined
    const texts: string[] = []
    for (const [index, fixed] of pattern.entries()) {
      if (fixed !== null) {
        if (tokens[index] !== fixed) return undefined
        continue
      }
      const text = untoken(tokens[index]!)
      if (text === undefined) return undefined
      texts.push(text)
    }
    return texts
  }

  const vouched = `${cluster}.from.`

  return Object.freeze({
    cluster,
    pid: (node: string, id: string) => `${cluster}.pid.${token(node)}.${token(id)}`,
    nodeWildcard: (node: string) => `${cluster}.pid.${token(node)}.*`,
    near: (node: string, id: string) => `${cluster}.pid.${token(node)}.near.${token(id)}`,
    nearWildcard: (node: string) => `${cluster}.pid.${token(node)}.near.*`,
    vouched: (from: string, node: string, id: string) =>
      `${vouched}${token(from)}.${token(node)}.${token(id)}`,
    vouchedWildcard: (node: string) => `${vouched}*.${token(node)}.*`,
    voucherIn(subject: string) {
      if (!subject.startsWith(vouched)) return undefined
      return untoken(subject.slice(vouched.length, subject.indexOf('.', vouched.length)))
    },
    nodeActors: (node: string) => `${cluster}.node.${token(node)}.actors`,
    nodeLog: (node: string) => `${cluster}.node.${token(node)}.log`,
    parsePid(subject: string) {
      const ids =
        parse(subject, [cluster, 'pid', null, null]) ??
        parse(subject, [cluster, 'pid', null, 'near', null]) ??
        parse(subject, [cluster, 'from', null, null, null])?.slice(1)
      return ids && { node: ids[0]!, id: ids[1]! }
    },
    frameworkCall: (framework: string) => `${cluster}.framework.${token(framework)}.call`,
    frameworkEvent: (framework: string) => `${cluster}.framework.${token(framework)}.event`,
    offers: (framework: string) => `${cluster}.offers.${token(framework)}`,
    allOffers: `${cluster}.offers.*`,
    parseOffers: (subject: string) => parse(subject, [cluster, 'offers', null])?.[0],
    frameworkCalls: `${cluster}.framework.*.call`,
    parseFrameworkCall: (subject: string) =>
      parse(subject, [cluster, 'framework', null, 'call'])?.[0],
    executorCall: (address: ExecutorAddress) => executor(address, 'call'),
    executorEvent: (address: ExecutorAddress) => executor(address, 'event'),
    masterCall: `${cluster}.master.call`,
    agentCall: (agent: string) => `${cluster}.agent.${token(agent)}.call`,
    leader: `${cluster}.leader`,
    workCall: `${cluster}.work.call`,
    workEvent: `${cluster}.work.event`,
    workRoutes: `${cluster}.work.routes`,
    workLogins: `${cluster}.work.logins`,
    workFile: `${cluster}.work.file`,
    workNames: `${cluster}.work.names`,
    namesEvent: `${cluster}.names.event`,
    event: (kind: EventKind, id: string) => `${cluster}.events.${kind}.${token(id)}`,
    events: (kind?: EventKind) => `${cluster}.events.${kind ?? '>'}${kind ? '.*' : ''}`,
    parseEvent(subject: string) {
      const ids = parse(subject, [cluster, 'events', null, null])
      return ids && { kind: ids[0]!, id: ids[1]! }
    },
  })
}
