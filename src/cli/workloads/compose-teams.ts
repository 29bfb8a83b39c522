/** Compose projects of a team, or of another login that may not run tasks as root. */
import { qualifyName } from '../../../protocol/work/names.ts'
import { CommandError } from '../../base/command-error.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { type Converted, findingText } from '../../workloads/import/compose/index.ts'
import { partsOf, tasksOf } from '../../workloads/parts.ts'
import type { TaskDocument, WorkloadDocuments } from '../../workloads/spec.ts'

/** A team's tasks get only the memory that they request, so a limit in the file becomes the request. */
export function withinMemory(
  documents: WorkloadDocuments,
  terminal: Pick<Terminal, 'note'>,
): WorkloadDocuments {
  const result = structuredClone(documents)
  const unlimited: string[] = []
  for (const [name, document] of [
    ...Object.entries(result.service),
    ...Object.entries(result.job),
  ]) {
    for (const task of tasksOf(document)) {
      const { limits } = task
      if (limits?.mem === undefined) continue
      if (limits.mem === 'none') unlimited.push(`${name} (${task.mem} MB)`)
      const mem = limits.mem === 'none' ? task.mem : limits.mem
      // The team enforces it, also on agents that do not take limits from tasks.
      const { mem: _, ...others } = limits
      Object.assign(task, { mem, limits: others })
    }
  }
  if (unlimited.length > 0)
    terminal.note(
      `warning: the team limits the memory of ${unlimited.join(', ')}. For more, set mem_limit.`,
    )
  return result
}

/**
 * Such a login cannot have `image_user`, because an image may give any id to any name. A plain `user`
 * is checked by its name, and never becomes root.
 * @param hasTeamUser whether the scheduler gives the user of a team to tasks that name none
 * @throws CommandError DENIED with a line for each service without a user
 */
export function withoutRoot(
  documents: WorkloadDocuments,
  converted: readonly Converted[],
  role: string,
  terminal: Pick<Terminal, 'note'>,
  hasTeamUser = false,
): WorkloadDocuments {
  const result = structuredClone(documents)
  const missing: string[] = []
  for (const { kind, name, at } of converted) {
    const document = result[kind][qualifyName(name, role)]!
    for (const { name: part, task } of [{ name: '', task: document }, ...partsOf(document)]) {
      const problem = part === '' ? 'needs a user' : `needs a user for ${part}`
      if (task.user === undefined && !hasTeamUser)
        missing.push(findingText({ ...at.at, problem, isError: true }))
      delete (task as { -readonly [K in keyof TaskDocument]?: unknown }).image_user
    }
  }
  if (missing.length > 0) {
    throw new CommandError(
      'DENIED',
      ['your login may not run tasks as root, as an image may ask', ...missing].join('\n'),
      'Name a user that you may use, as in user: "1000:1000", or ask an operator for run_tasks root.',
    )
  }
  terminal.note(
    hasTeamUser
      ? "Services that name no user run as your team's user, not as the user of their image."
      : 'Your login may not use root, so a user that a host knows gets its ids from there.',
  )
  return result
}
