/**
 * The users of a Compose project's tasks. Files keep their owner, so a change of what a team may do
 * must not change who runs a service with data.
 */
import type { Team } from '../../../../../protocol/access/teams.ts'
import { qualifyName } from '../../../../../protocol/work/names.ts'
import { CommandError } from '../../../../base/command-error.ts'
import { partsOf, tasksOf } from '../../../parts.ts'
import type { JobDocument, ServiceDocument, WorkloadDocuments } from '../../../spec.ts'
import { namedStorage, ownStorage, usesStorage } from '../../../storage.ts'
import { type ClusterFacts, type Converted, findingText } from '../index.ts'
import type { Notes } from '../value.ts'

export interface UserRules {
  readonly role: string
  readonly team: Team | undefined
  /** `image_user` needs it, because an image may give any id to any name. A plain `user` never becomes root. */
  readonly mayUseRoot: boolean
  readonly cluster: Pick<ClusterFacts, 'service' | 'job' | 'storage' | 'hasOwnData'>
}

type Document = ServiceDocument | JobDocument
interface Identity {
  user?: string | undefined
  image_user?: boolean | undefined
}

/** One task of the project. */
interface Entry {
  readonly of: Converted
  /** Empty for the main task. */
  readonly part: string
  readonly task: Identity
  readonly document: Document
  /** The task and the document as the cluster has them. */
  readonly before: Identity | undefined
  readonly stored: Document | undefined
}

/** @throws CommandError DENIED with a line for each service that must name a user */
export function withUsers(
  documents: WorkloadDocuments,
  converted: readonly Converted[],
  rules: UserRules,
  notes: Notes,
): WorkloadDocuments {
  const result = structuredClone(documents)
  const entries = converted.flatMap((of) => {
    const document = result[of.kind][qualifyName(of.name, rules.role)]!
    const stored = rules.cluster[of.kind].get(of.name) as Document | undefined
    const earlier = stored && tasksByName(stored)
    return [...tasksByName(document)].map(
      ([part, task]): Entry => ({ of, part, task, document, stored, before: earlier?.get(part) }),
    )
  })
  const unnamed = entries.filter(({ task }) => task.user === undefined)
  if (!rules.mayUseRoot) checkWithoutRoot(entries, unnamed, rules, notes)
  else if (rules.team !== undefined) keepTeamUser(unnamed, rules.team, rules, notes)
  if (rules.team !== undefined) warnOfLimitedRoot(entries, rules.team, rules.mayUseRoot, notes)
  for (const { task, before } of entries) {
    // The image may have other ids for the name than it had so far.
    const wasPlain = before?.user === task.user && before?.image_user === undefined
    const isPlain = task.user !== undefined && (wasPlain || task.user === rules.team?.user.name)
    if (isPlain || !rules.mayUseRoot) delete task.image_user
  }
  return result
}

/** Images that start as root need these to give their files to another user, and to become that user. */
const capabilitiesToSwitch = ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'SETGID', 'SETUID']

/** The cluster cannot refuse such an image, which only fails when its program lacks a permission. */
function warnOfLimitedRoot(
  entries: readonly Entry[],
  team: Team,
  mayUseRoot: boolean,
  notes: Notes,
): void {
  if (mayUseRoot && capabilitiesToSwitch.every((name) => team.capabilities.includes(name))) return
  const added = entries.filter(
    ({ task, before }) => !before && /^(?:root|0)(?::|$)/.test(task.user ?? 'root'),
  )
  if (added.length > 0)
    notes.note(
      `An image that must start as root, such as the usual ones of nginx and s6, fails here for lack of permissions. If one of ${namesOf(added)} does, ask an administrator for "meseta team set ${team.name} --root-images", and give it "user: root".`,
    )
}

function tasksByName(document: Document): Map<string, Identity> {
  const parts = partsOf(document).map(({ name, task }) => [name, task] as const)
  return new Map<string, Identity>([['', document], ...parts])
}

/** What runs as the team's user stays so, and a new task that shares its storage joins it. */
function keepTeamUser(
  unnamed: readonly Entry[],
  { user: { name: user }, own_user }: Team,
  { cluster }: UserRules,
  notes: Notes,
): void {
  const all = [...cluster.service.values(), ...cluster.job.values()] as unknown as Document[]
  const storageOf = (...some: Document[]) => some.flatMap((each) => [...namedStorage(each).keys()])
  const ofTeam = storageOf(...all.filter((each) => tasksOf(each).some((t) => t.user === user)))
  const kept = unnamed.filter(({ before, stored, document }) =>
    before === undefined
      ? stored?.user === user || storageOf(document).some((name) => ofTeam.includes(name))
      : before.user === user,
  )
  for (const { task } of kept) task.user = user
  if (kept.length > 0)
    notes.note(
      `These run as ${user}, as the project did so far: ${namesOf(kept)}. To switch one, give it a user, as in "user: root"; its files keep their owner.`,
    )
  // Nothing records who wrote the data of a project that was removed.
  const mounted = storageOf(...all)
  const hasOldData = ({ of, document }: Entry) =>
    storageOf(document).some((name) => cluster.storage.has(name) && !mounted.includes(name)) ||
    Object.keys(ownStorage(document) ?? {}).some((path) => cluster.hasOwnData(of.name, path))
  const unsure = unnamed.filter((each) => !each.stored && !kept.includes(each) && hasOldData(each))
  if (own_user && unsure.length > 0)
    notes.note(
      `warning: these get existing storage, and run as the user of their image: ${namesOf(unsure)}. If ${user} wrote the data, set "user: ${user}".`,
    )
}

/** The scheduler gives the user of a team to tasks that name none. */
function checkWithoutRoot(
  entries: readonly Entry[],
  unnamed: readonly Entry[],
  { team }: UserRules,
  notes: Notes,
): void {
  const hasData = ({ before, stored }: Entry) => before?.image_user && usesStorage(stored ?? {})
  const missing = team?.own_user ? unnamed.filter(hasData) : unnamed
  if (missing.length > 0) {
    const why = team?.own_user ? ", because its data belongs to its image's user" : ''
    const lines = missing.map(({ of, part }) => {
      const problem = `needs a user${part && ` for ${part}`}${why}`
      return findingText({ ...of.at.at, problem, isError: true })
    })
    const who = team?.own_user ? `the team ${team.name}` : 'your login'
    throw new CommandError(
      'DENIED',
      [`${who} may not run tasks as root, as an image may ask`, ...lines].join('\n'),
      adviceWithoutRoot(team),
    )
  }
  const losesImageIds = entries.some(({ task, before }) => task.user && before?.image_user)
  if (!team?.own_user || losesImageIds)
    notes.note('Your login may not use root, so a user that a host knows gets its ids from there.')
  if (unnamed.length > 0)
    notes.note(
      "Services that name no user run as your team's user, not as the user of their image.",
    )
}

function adviceWithoutRoot(team: Team | undefined): string {
  if (!team?.own_user)
    return 'Name a user that you may use, as in user: "1000:1000", or ask an administrator to allow root.'
  const users = [...team.users, 'root'].join(',')
  return `Ask an administrator for "meseta team set ${team.name} --users ${users}". Or set "user: ${team.user.name}", and have the owner of the files changed.`
}

function namesOf(entries: readonly Entry[]): string {
  return entries.map(({ of, part }) => part || of.name).join(', ')
}
