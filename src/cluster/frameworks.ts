/** Lists frameworks, and finds the one that a user names. */
import { GetFrameworks } from '../../protocol/operator/index.ts'
import type { FrameworkState } from '../../protocol/v1/state.ts'
import { CommandError } from '../base/command-error.ts'
import type { ClusterClient } from './connection.ts'
import { type Candidate, resolveId } from './ids.ts'

/** A framework, and whether it has ended. */
export interface ListedFramework {
  readonly framework: FrameworkState
  readonly completed: boolean
}

export async function frameworksOf(client: ClusterClient): Promise<ListedFramework[]> {
  const { get_frameworks: listed } = await client.master(GetFrameworks)
  return [
    ...listed.frameworks.map((framework) => ({ framework, completed: false })),
    ...listed.completed_frameworks.map((framework) => ({ framework, completed: true })),
  ]
}

/**
 * Finds a framework by unique prefix of its id, or by name. An ended framework is found only if no
 * other matches.
 */
export async function findFramework(
  client: ClusterClient,
  given: string,
): Promise<ListedFramework> {
  const all = await frameworkCandidates(client)
  const live = all.filter(({ row }) => !row.completed)
  const isLive = !all.some(({ id }) => id === given) && live.some((each) => fits(each, given))
  return resolveId('framework', given, isLive ? live : all).row
}

/**
 * Finds a framework that has not ended.
 * @throws CommandError NOT_FOUND
 */
export async function findRunningFramework(
  client: ClusterClient,
  given: string,
): Promise<ListedFramework> {
  return resolveId('framework', given, runningFrameworks(given, await frameworkCandidates(client)))
    .row
}

/**
 * The frameworks that have not ended.
 * @throws CommandError NOT_FOUND if the name matches an ended one only
 */
export function runningFrameworks<C extends Candidate & { readonly row: ListedFramework }>(
  given: string,
  candidates: readonly C[],
): C[] {
  const live = candidates.filter(({ row }) => !row.completed)
  const ended = candidates.filter((each) => each.row.completed && fits(each, given))
  if (ended[0] === undefined || live.some((each) => fits(each, given))) return live
  throw new CommandError(
    'NOT_FOUND',
    `the framework ${given} has ended`,
    `To see its tasks: meseta framework info ${ended[0].id}`,
  )
}

function fits({ id, names }: Candidate, given: string): boolean {
  return given !== '' && (id.startsWith(given) || names?.includes(given) === true)
}

/** All frameworks, including ended ones, by id and name. */
export async function frameworkCandidates(client: ClusterClient) {
  return (await frameworksOf(client)).map((row) => ({
    id: idOf(row),
    names: [row.framework.framework_info.name],
    // Masters end an id with a number, and the scheduler begins one with a digest.
    ...(!/^[0-9a-f]{8}|-\d{4,}$/.test(idOf(row)) && { chosen: idOf(row) }),
    row,
  }))
}

export function idOf({ framework }: ListedFramework): string {
  return framework.framework_info.id?.value ?? ''
}
