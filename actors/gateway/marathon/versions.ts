/** `/v2/apps/ID/versions`: earlier versions of an app, and how to return to them. */
import { GetVersions, RevertService } from '../../../protocol/work.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { appOf, type Service, versionOf } from './app-definition.ts'
import { type Dependencies, requireService } from './dependencies.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'

/** Newest first, as scripts expect that look for the previous one. */
export async function listVersions({ parts: [id = ''], deps }: RequestContext): Promise<Response> {
  const service = await requireService(id, deps)
  const versions = (await versionsOf(service, deps)).map(({ time }) => time)
  return marathonResponse(200, { versions: versions.reverse() })
}

export async function showVersion({
  parts: [id = '', time],
  deps,
}: RequestContext): Promise<Response> {
  const service = await requireService(id, deps)
  const found = (await versionsOf(service, deps)).find((each) => each.time === time)
  if (found === undefined)
    throw new MarathonError(404, `App '${id}' does not have the version '${time}'`)
  return marathonResponse(
    200,
    appOf(found.service, (name) => `/${name}`),
  )
}

/** Reverts to the version of that time. */
export async function revertToVersion(
  service: Service,
  time: string,
  deps: Dependencies,
): Promise<void> {
  const found = (await versionsOf(service, deps)).find((each) => each.time === time)
  if (found === undefined) {
    throw new MarathonError(422, 'Object is not valid', [
      { path: '/version', errors: [`there is no version ${time} any more`] },
    ])
  }
  const { name } = service.state
  if (found.number !== service.state.version)
    await deps.ask(RevertService, { revert_service: { name, version: found.number } })
}

interface StoredVersion {
  readonly time: string
  readonly number: number
  readonly service: Service
}

/**
 * Oldest first. Versions that were not created through this API have the time of their creation.
 * Those that replaced no instances share the time of the one before, and the last of them counts.
 */
async function versionsOf(service: Service, { ask }: Dependencies): Promise<StoredVersion[]> {
  const { state } = service
  const answer = await ask(GetVersions, { get_versions: { name: state.name } })
  const byTime = new Map<string, StoredVersion>()
  for (const { number, created, document: stored } of answer.get_versions.versions) {
    // A scheduler of release 0.2.0 gives only the fields of the tasks.
    const document = {
      ...('place' in stored ? {} : service.document),
      ...stored,
    } as ServiceDocument
    const then = { ...service, document, state: { ...state, count: document.count ?? state.count } }
    const time = versionOf(then) ?? new Date(created * 1000).toISOString()
    if (byTime.get(time)?.number !== state.version)
      byTime.set(time, { time, number, service: then })
  }
  return [...byTime.values()]
}
