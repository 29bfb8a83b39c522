/** The order in which a restore takes its parts, and what it says about them. */
import { teamUids } from '../../../protocol/access/teams.ts'
import { type Instance, titleOf } from '../../backup/storage/index.ts'
import { mebibyte } from '../../base/bytes.ts'
import { CommandError } from '../../base/command-error.ts'
import type { Location } from '../../submit/storage.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'

interface Part {
  readonly instance: Pick<Instance, 'name' | 'index' | 'isNamed' | 'to'>
  /** Its present data, on agents that the cluster still has. */
  readonly present: ReadonlyArray<Pick<Location, 'agent_id' | 'volumes'>>
  /** Of the data that it gets. */
  readonly bytes: number
}

/**
 * Only the scheduler can tell whether a host has room, and only by reserving it. So the parts that
 * replace no data go first, then the others that need new volumes, and last those that keep theirs.
 */
function rankOf({ instance: { to }, present, bytes }: Part): number {
  if (present.length === 0) return 0
  const megabytes = present
    .filter(({ agent_id }) => (to ?? agent_id) === agent_id)
    .flatMap(({ volumes }) => Object.values(volumes))
    .reduce((sum, each) => sum + each, 0)
  return megabytes === 0 || bytes > megabytes * mebibyte ? 1 : 2
}

/**
 * @param restore resolves with the lines about a part
 * @throws CommandError that says which parts are restored, if there are several
 */
export async function restoreParts<T extends Part>(
  parts: readonly T[],
  restore: (part: T) => Promise<readonly string[]>,
): Promise<string[]> {
  const ordered = parts.toSorted((a, b) => rankOf(a) - rankOf(b))
  const lines: string[] = []
  for (const [done, part] of ordered.entries()) {
    try {
      lines.push(...(await restore(part)))
    } catch (error) {
      const isKnown = error instanceof CommandError
      if (done === 0 && (!isKnown || parts.length === 1)) throw error
      const left = ordered.slice(done).map(({ instance }) => titleOf(instance))
      throw new CommandError(
        isKnown ? error.code : 'INTERRUPTED',
        [(error as Error).message, ...lines, `not restored: ${left.join(', ')}`].join('\n'),
        'Remove the cause, and repeat the command. It restores all parts again.',
      )
    }
  }
  return lines
}

/**
 * Restored files follow the user of a service only if its host knows the ids, and not its image.
 * @param saved the user of the service that was saved, unless its image decided that
 */
export function ownerWarning(
  name: string,
  { user, image_user }: Pick<ServiceDocument, 'user' | 'image_user'>,
  saved: { readonly uid: number; readonly gid: number } | undefined,
): string | undefined {
  if (!image_user || saved === undefined || saved.uid === 0) return undefined
  const { uid, gid } = saved
  if (['root', '0', String(uid)].includes(user?.split(':')[0] ?? '')) return undefined
  const isOfTeam = uid >= teamUids.first && uid < teamUids.first + teamUids.count
  const wanted = isOfTeam ? 'team-NAME' : `${uid}:${gid}`
  return `warning: the restored files belong to the user ${uid}, but ${name} runs as a user of its image, who may be unable to use them. If it fails, set its user to "${wanted}", apply that, and restore again`
}
