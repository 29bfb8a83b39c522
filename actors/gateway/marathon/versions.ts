/** `/v2/apps/ID/versions`: earlier versions of an app, and how to return to them. */
import { GetVersions, RevertService, type WorkVersion } from '../../../protocol/work.ts'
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
 */
async function versionsOf(service: Service, { ask }: Dependencies): Promise<StoredVersion[]> {
  const { name } = service.state
  const { versions } = (await ask(GetVersions, { get_versions: { name } })).get_versions
  return versions.map((version: WorkVersion) => {
    const document = { ...service.document, ...version.document }
    const then = { ...service, document }
    const time = versionOf(then) ?? new Date(version.created * 1000).toISOString()
    return { time, number: version.number, service: then }
  })
}
