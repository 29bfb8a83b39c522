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
  // A script that removes `web` twice must not remove `web-admin`.
  const named = candidates.filter(({ id, names }) => id === given || names?.includes(given))
  const meant = named.length > 0 ? named : candidates.filter((each) => fits(each, given))
  if (meant[0] === undefined || meant.some(({ row }) => !row.completed)) return live
  throw new CommandError(
    'NOT_FOUND',
    `the framework ${given} has ended`,
    `To see its tasks: meseta framework info ${meant[0].id}`,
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
    row,
  }))
}

export function idOf({ framework }: ListedFramework): string {
  return framework.framework_info.id?.value ?? ''
}
