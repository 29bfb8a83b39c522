/**
 * Groups of actors on any nodes, like the process groups of Erlang. Guide: docs/develop/actor-services.md.
 *
 * Each actor that joins or watches a group gets a child that speaks for it. These children announce themselves on
 * the group's subject, and monitor each other. There is no coordinator, so each side of a partition has its own list.
 */
import Type, { type Static } from 'typebox'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { checker, type Message, message } from '../../../protocol/schemas/message.ts'
import { groupSubject } from '../../../protocol/subjects.ts'
import { table } from '../actor/behaviour.ts'
import type { Context } from '../actor/context.ts'
import { isPid, type Pid } from '../pid.ts'

const Pids = Type.Array(Type.Unsafe<Pid>(Type.String()))

const Change = Type.Object({
  group: Type.String(),
  /** In the order in which they joined, which is the same for all who see them. */
  members: Pids,
  joined: Pids,
  left: Pids,
  /** Those that left may still run: only the connection to their node is lost. */
  unreachable: Type.Optional(Type.Boolean()),
})

export const GroupChanged: Message<'GROUP_CHANGED', typeof Change, undefined> = message(
  'GROUP_CHANGED',
  'An actor has joined or left a group.',
  Change,
)

/**
 * Makes this actor a member until it ends. It gets `GroupChanged` for each member, beginning with itself.
 * @returns a child; `cx.stop` of it leaves the group
 */
export function joinGroup(cx: Context, group: string): Pid {
  return start(cx, group, true)
}

/** Like `joinGroup`, but this actor does not become a member. */
export function watchGroup(cx: Context, group: string): Pid {
  return start(cx, group, false)
}

/** The group of the nodes that may run a singleton. Each service or job has its own. */
export function singletonGroup(cx: Context, id: string, service?: string): string {
  const { MESETA_SERVICE, MESETA_JOB } = cx.host.env()
  return `singleton/${service ?? MESETA_SERVICE ?? MESETA_JOB ?? ''}/${id}`
}

function start(cx: Context, group: string, isMember: boolean): Pid {
  const id = `group-${cx.newId().slice(0, 13)}`
  return cx.spawn({ id, behaviour, args: { group, owner: cx.self, isMember } })
}

/** Announcements can be lost, and nothing else tells that a partition has healed. */
const ANNOUNCE_MS = 3000

const Announcement = Type.Object({
  speaker: Type.String(),
  is_member: Type.Boolean(),
  /** It knows no members yet. */
  is_new: Type.Boolean(),
})
const checkAnnouncement = checker('announcement', Announcement)

const Member = Type.Object({ pid: Type.String(), since_ms: Type.Number() })
type Member = Static<typeof Member>

const Hello = message('GROUP_HELLO', 'Tells a newcomer of a member.', Type.Object({}))
const Identify = message('GROUP_IDENTIFY', 'Whom an actor speaks for.', Type.Object({}), Member)
const messages = [Hello, Identify] as const

interface Args {
  readonly group: string
  readonly owner: Pid
  readonly isMember: boolean
}

interface State extends Args {
  readonly own: Member
  /** By the actor that speaks for each. */
  readonly members: Map<Pid, Member>
  readonly asked: Set<Pid>
}

const behaviour = table<State, typeof messages, Args>({
  label: 'group',
  messages,
  init(args, cx) {
    const own = { pid: args.owner, since_ms: cx.now() }
    const state: State = { ...args, own, members: new Map(), asked: new Set() }
    const subject = groupSubject(cx.cluster, args.group)
    cx.whenRefused(subject, ({ message }) => {
      throw new Error(`this login cannot use the group ${args.group}: ${message}`)
    })
    cx.subscribe(subject, ({ data }) => hear(state, data, cx))
    cx.whenReconnected(() => announce(state, true, cx))
    if (args.isMember) add(state, cx.self, own, cx)
    announce(state, true, cx)
    return state
  },
  handlers: {
    GROUP_HELLO: (state, _body, cx) => meet(state, cx.from, cx),
    GROUP_IDENTIFY: ({ own }, _body, cx) => cx.reply(own),
  },
  down(state, { pid, reason }, cx) {
    const member = state.members.get(pid)
    if (member === undefined) return
    state.members.delete(pid)
    const unreachable = reason.kind === 'noconnection'
    tell(state, { joined: [], left: [member.pid as Pid], ...(unreachable && { unreachable }) }, cx)
  },
})

function announce(state: State, is_new: boolean, cx: Context): void {
  const announcement = { speaker: cx.self, is_member: state.isMember, is_new }
  cx.publish(groupSubject(cx.cluster, state.group), encode(announcement))
  if (state.isMember)
    cx.after('announce', ANNOUNCE_MS, () => announce(state, false, cx), { upkeep: true })
}

function hear(state: State, data: Uint8Array, cx: Context): void {
  const decoded = decode(data)
  if (!decoded.ok || checkAnnouncement(decoded.value.value) !== undefined) return
  const { speaker, is_member, is_new } = decoded.value.value as Static<typeof Announcement>
  if (!isPid(speaker) || speaker === cx.self) return
  if (is_member) meet(state, speaker, cx)
  if (is_new && state.isMember) cx.send(speaker, Hello, {})
}

/** Asks before it believes, because an announcement may arrive after the notice of its sender's death. */
function meet(state: State, speaker: Pid, cx: Context, mayRepeat = true): void {
  if (state.members.has(speaker) || state.asked.has(speaker)) return
  state.asked.add(speaker)
  cx.ask(speaker, Identify, {}, {}, (outcome) => {
    state.asked.delete(speaker)
    if (outcome.ok) {
      cx.monitor(speaker)
      add(state, speaker, outcome.value, cx)
      // The first request to a node that has restarted ends like this.
    } else if (outcome.error.code === 'DISCONNECTED' && mayRepeat) meet(state, speaker, cx, false)
  })
}

function add(state: State, speaker: Pid, member: Member, cx: Context): void {
  state.members.set(speaker, member)
  tell(state, { joined: [member.pid as Pid], left: [] }, cx)
}

function tell(
  state: State,
  change: Omit<Static<typeof Change>, 'group' | 'members'>,
  cx: Context,
): void {
  const members = [...state.members.values()]
    .sort((a, b) => a.since_ms - b.since_ms || (a.pid < b.pid ? -1 : 1))
    .map(({ pid }) => pid as Pid)
  cx.send(state.owner, GroupChanged, { group: state.group, members, ...change })
}
