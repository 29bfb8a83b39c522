/**
 * The permissions of each role on the broker. Wildcards stand for names that are chosen at run
 * time, such as agent ids.
 *
 * Permission for the default inbox of NATS clients is permission for all inboxes of the account. So
 * nodes, which share one account, have private inboxes, and everyone else has an account of their
 * own, which cannot reach the subjects between nodes.
 *
 * Brokers check a subscription as if its wildcards were plain tokens, so a permission that ends in
 * `*` also allows `>`.
 *
 * `answers` lets a login publish on the reply subject of any request that it gets, also of one that
 * it has sent itself. So it reaches every subject of its account, and is only for trusted roles.
 * A broker forgets these permissions at each reload, so those roles may also name any inbox.
 */
import { newFramework } from '../../../protocol/subjects.ts'
import { privateInbox } from '../../adapters/nats/inboxes.ts'
import type { Offered, Permissions } from './tokens.ts'

export const roles = {
  master: { account: 'nodes', about: 'a master' },
  agent: { account: 'nodes', about: 'an agent' },
  node: { account: 'nodes', about: 'a gateway, a state, or actors of your own' },
  proxy: { account: 'own', about: 'a proxy, which reads only routes and their certificates' },
  executor: { account: 'own', about: 'custom executors' },
  admin: { account: 'nodes', about: 'an operator who may do everything, also read and write logs' },
  operator: { account: 'own', about: 'an operator, and "meseta run"' },
  member: { account: 'own', about: 'a member of a team: an operator who hears no events' },
  framework: { account: 'own', about: 'one framework, whose id is the name' },
} as const
export type Role = keyof typeof roles
export const roleNames = Object.keys(roles) as Role[]

/** Placeholder for the name of the user. */
const self = '{{name()}}'

/** The subjects of every node: its mailboxes, and its NATS service. */
function nodeSubjects(c: string): string[] {
  const found = ['PING', 'INFO', 'STATS'].flatMap((verb) =>
    ['', '.meseta', '.meseta.*'].map((rest) => `$SRV.${verb}${rest}`),
  )
  return [`${c}.pid.${self}.*`, `${c}.node.${self}.*`, ...found]
}

/** For programs that look for NATS services. Users' programs cannot reach nodes this way. */
const ownServices = (c: string) => ['$SRV.>', `${c}.node.*.*`]

/** The default subjects for answers to requests. */
const inboxes = ['_INBOX.*', '_INBOX.*.*']

/** The first tokens of subjects for answers. A cluster of such a name would mix with them. */
export const reservedClusterNames = ['_INBOX', privateInbox, '_R_', '_GR_']
const answerSubjects = reservedClusterNames.map((first) => `${first}.>`)

/**
 * Brokers disconnect the logins of a role whose permissions change. So master and agent permissions
 * do not name the masters: only masters may subscribe to what they publish there.
 * @param guarded names of the nodes that other nodes must not reach, such as masters
 * @param inbox `shared` for the oldest signing keys, whose nodes have no private inbox
 */
export function permissionsOf(
  c: string,
  guarded: readonly string[],
  inbox: 'private' | 'shared' = 'private',
): Record<Role, Permissions> {
  const calls = sharedSubjects(c).services
  const silence = `_INBOX.${c}.*.*.*.*`
  const inboxOr = (...shared: string[]) =>
    inbox === 'private' ? [`${privateInbox}.${self}.>`] : shared
  return {
    master: {
      publish: [
        ...['_node', 'agent', 'asker'].map((actor) => `${c}.pid.*.${actor}`),
        `${c}.pid.*.near.*`,
        ...[`${c}.framework.*.event`, `${c}.offers.*`, `${c}.events.>`],
        ...[`${c}.node.${self}.actors`, `${c}.master.call`],
        ...answerSubjects,
      ],
      subscribe: [
        ...nodeSubjects(c),
        ...[
          `${c}.from.*.${self}.*`,
          `${c}.pid.${self}.near.*`,
          `${c}.leader`,
          `${c}.master.call`,
          `${c}.framework.*.call`,
        ],
        ...inboxOr(...inboxes, silence),
      ],
      answers: true,
    },
    agent: {
      publish: [
        ...['_node', 'master'].map((actor) => `${c}.from.${self}.*.${actor}`),
        ...[`${c}.leader`, `${c}.executor.*.*.*.*.event`, `${c}.node.${self}.actors`],
        `${c}.work.file`,
        `${c}.work.names`,
        ...answerSubjects,
      ],
      subscribe: [
        ...nodeSubjects(c),
        ...[`${c}.events.leader.*`, `${c}.agent.*.call`, `${c}.executor.*.*.*.*.call`],
        `${c}.names.event`,
        ...inboxOr(...inboxes),
      ],
    },
    node: {
      publish: [
        ...calls,
        `${c}.work.event`,
        `${c}.names.event`,
        `${c}.pid.*.*`,
        `${c}.node.*.*`,
        `${c}.group.*`,
        '$SRV.PING.meseta',
        // A gateway forwards the calls of executors that use HTTP.
        `${c}.executor.*.*.*.*.call`,
        ...answerSubjects,
      ],
      deny: guarded.map((name) => `${c}.pid.${name}.*`),
      subscribe: [
        ...nodeSubjects(c),
        ...[`${c}.events.>`, `${c}.offers.*`, `${c}.framework.*.event`, `${c}.work.*`],
        `${c}.executor.*.*.*.*.event`,
        `${c}.group.*`,
        // For programs with another NATS client.
        ...inboxes,
        ...inboxOr(),
      ],
      answers: true,
    },
    // Its subjects as a node stay in its account, where only a second proxy of that name hears them.
    proxy: {
      publish: [`${c}.work.routes`, `${c}.node.${self}.actors`, ...inboxes],
      subscribe: [...nodeSubjects(c), `${c}.work.event`, ...inboxes],
    },
    executor: {
      publish: [`${c}.executor.*.*.*.*.call`],
      subscribe: [`${c}.executor.*.*.*.*.event`, ...inboxes],
    },
    admin: { publish: ['>'], subscribe: ['>'] },
    operator: {
      publish: calls,
      subscribe: [
        ...[`${c}.events.>`, `${c}.work.event`, `${c}.offers.*`, `${c}.framework.*.event`],
        ...[...ownServices(c), ...inboxes],
      ],
    },
    // Events, offers and routes would show the tasks of other teams.
    member: {
      publish: calls.filter((subject) => subject !== `${c}.framework.*.call`),
      subscribe: [`${c}.events.leader.*`, ...ownServices(c), ...inboxes],
    },
    framework: {
      publish: [`${c}.framework.${self}.call`],
      subscribe: [
        ...[`${c}.framework.${self}.event`, `${c}.events.leader.*`],
        ...[...ownServices(c), ...inboxes],
      ],
    },
  }
}

/** For one run of an executor. The user's name is the part of its subjects after `executor`. */
export function runPermissions(c: string): Permissions {
  return { publish: [`${c}.executor.${self}.call`], subscribe: [`${c}.executor.${self}.event`] }
}

/** The subjects of nodes that users can reach. */
export function sharedSubjects(c: string): Offered {
  return {
    services: ['master.call', 'agent.*.call', 'framework.*.call', 'work.call', 'leader'].map(
      (rest) => `${c}.${rest}`,
    ),
    streams: [`${c}.events.>`, `${c}.work.event`, `${c}.offers.*`, `${c}.framework.*.event`],
  }
}

/** What the account of a single login imports. Its role decides which of these it may use. */
export function exportedSubjects(c: string): Offered {
  const { services, streams } = sharedSubjects(c)
  return {
    services: [...services, `${c}.executor.*.*.*.*.call`, `${c}.work.routes`],
    streams: [...streams, `${c}.executor.*.*.*.*.event`],
  }
}

/** Why a name is invalid; undefined if it is valid. */
export function nameProblem(name: string): string | undefined {
  if (!/^[A-Za-z0-9_-]{1,64}$/.test(name))
    return 'a name holds only letters, digits, "-" and "_", at most 64 of them'
  return name === newFramework ? `"${newFramework}" is the address of new frameworks` : undefined
}
