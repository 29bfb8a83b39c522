/** What the automatic revert of an update has done to the entities of its service. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ServiceState } from '../../../../protocol/work/index.ts'
import type { ClusterClient, ConnectionOptions } from '../../../cluster/connection.ts'
import { withActors } from '../../../cluster/service-actors.ts'
import { advisedName, describeService, listVersions } from '../../../submit/client.ts'
import { unreadableEntities } from '../../../submit/reverts.ts'
import { countUnreadable } from '../../../submit/unreadable.ts'
import type { Terminal } from '../../../terminal/terminal.ts'

/** For the revert to end, and then for the nodes to read their entities. */
const WAIT_MS = 120_000
const LOOK_MS = 500

/**
 * Does nothing for a service without entities. It writes only notes, because scripts take the last line of the
 * output for the result of the update.
 * @param name exact
 */
export async function reportUnreadable(
  client: ClusterClient,
  options: ConnectionOptions,
  name: string,
  { version, outcome }: ServiceState,
  terminal: Terminal,
): Promise<void> {
  const versions = await listVersions(client, name)
  if (!versions.some(({ entity_versions }) => entity_versions !== undefined)) return
  const advised = advisedName(client, name)
  const list = `meseta entity stuck --kind unreadable --service ${advised}`
  const advise = () => {
    terminal.note(
      `They refuse requests, but nothing is lost. To use them again, correct version ${outcome?.version} and update again. Keep its version of the entities, or raise it.`,
    )
    terminal.note(`To list them: ${list}`)
  }
  terminal.note(`Waiting for the revert, to check that version ${version} can read all entities.`)
  try {
    const hasEnded = await untilReverted(client, name)
    const { counts, isComplete } = await withActors({ ...options, service: name }, (reach) =>
      countUnreadable(reach, performance.now() + WAIT_MS),
    )
    for (const [label, count] of counts) {
      const entities = `${count} ${label} ${count === 1 ? 'entity' : 'entities'}`
      const amount = isComplete ? entities : `at least ${entities}`
      terminal.note(`${advised}: the revert has left ${amount} unreadable`)
    }
    if (!hasEnded) {
      const cause = counts.size > 0 ? ' A health check that asks one of those entities fails.' : ''
      terminal.note(
        `warning: the revert has not ended yet.${cause} To see what it waits for: meseta service info ${advised}`,
      )
    }
    if (counts.size > 0) advise()
    else if (!hasEnded) terminal.note(`To check the entities later: ${list}`)
    else if (isComplete) terminal.note(`${advised}: version ${version} can read all entities`)
    else terminal.note(`The nodes have found none so far, and go on. For their result: ${list}`)
  } catch (error) {
    terminal.note(`warning: could not check the entities: ${(error as Error).message}`)
    const reverted = versions.find(({ number }) => number === version)
    const risks = reverted ? unreadableEntities(reverted, versions) : []
    for (const risk of risks) terminal.note(`warning: ${risk}`)
    if (risks.length > 0) advise()
    else terminal.note(`To check them later: ${list}`)
  }
}

/** Returns whether the revert has ended in time. Nodes that fail their health check can still count their entities. */
async function untilReverted(client: ClusterClient, name: string): Promise<boolean> {
  const untilMs = performance.now() + WAIT_MS
  while ((await describeService(client, name)).service.state === 'reverting') {
    if (performance.now() > untilMs) return false
    await sleep(LOOK_MS)
  }
  return true
}
