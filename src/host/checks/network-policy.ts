/** Whether the resolver of this host has loaded the rules that its tasks need. */
import { readdirSync, statSync } from 'node:fs'
import type { NameTable } from '../../../protocol/network/names.ts'
import { attempt } from '../../base/attempt.ts'
import type { namesFiles, ResolverStatus } from '../../names/directory.ts'
import { pendingSuffix, RULES_MS_MAX } from '../../names/policy/local-task.ts'

/** A resolver that hangs, or cannot start, reports nothing itself. So this also looks for what it has left undone. */
export function policyProblem(
  files: Pick<ReturnType<typeof namesFiles>, 'tasks' | 'table'>,
  table: Pick<NameTable, 'revision'> | undefined,
  status: ResolverStatus['policy'],
  nowMs: number,
): string | undefined {
  if (status?.problem !== undefined) return status.problem
  const isOverdue = (path: string): boolean =>
    nowMs - (attempt(() => statSync(path).mtimeMs) ?? nowMs) > RULES_MS_MAX
  const names = attempt(() => readdirSync(files.tasks)) ?? []
  if (names.some((name) => name.endsWith(pendingSuffix) && isOverdue(`${files.tasks}/${name}`)))
    return 'a task has started before the resolver loaded its rules'
  if (table === undefined) return undefined
  if (status === undefined) return 'the resolver has not loaded any rules'
  return table.revision !== status.revision && isOverdue(files.table)
    ? 'the resolver has not loaded the newest rules'
    : undefined
}
