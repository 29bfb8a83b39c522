/** `/v2/apps/ID/versions`: earlier versions of an app, and how to return to them. */
import { GetVersions, RevertService, type WorkVersion } from '../../../protocol/work.ts'
import { answer, Refused } from './answers.ts'
import { appOf, type Service, versionOf } from './app-definition.ts'
import { presentService, type Ways } from './dependencies.ts'
import type { Asked } from './requests.ts'

/** Newest first, as scripts expect that look for the previous one. */
export async function listVersions({ parts: [id = ''], ways }: Asked): Promise<Response> {
  const service = await presentService(id, ways)
  const versions = (await versionsOf(service, ways)).map(({ time }) => time)
  return answer(200, { versions: versions.reverse() })
}

export async function showVersion({ parts: [id = '', time], ways }: Asked): Promise<Response> {
  const service = await presentService(id, ways)
  const found = (await versionsOf(service, ways)).find((each) => each.time === time)
  if (found === undefined) throw new Refused(404, `App '${id}' does not have the version '${time}'`)
  return answer(
    200,
    appOf(found.service, (name) => `/${name}`),
  )
}

/** Reverts to the version of that time. */
export async function goBack(service: Service, time: string, ways: Ways): Promise<void> {
  const found = (await versionsOf(service, ways)).find((each) => each.time === time)
  if (found === undefined) {
    throw new Refused(422, 'Object is not valid', [
      { path: '/version', errors: [`there is no version ${time} any more`] },
    ])
  }
  const { name } = service.state
  if (found.number !== service.state.version)
    await ways.ask(RevertService, { revert_service: { name, version: found.number } })
}

interface Known {
  readonly time: string
  readonly number: number
  readonly service: Service
}

/**
 * Oldest first. Versions that were not created through this API have the time of their creation.
 */
async function versionsOf(service: Service, { ask }: Ways): Promise<Known[]> {
  const { name } = service.state
  const { versions } = (await ask(GetVersions, { get_versions: { name } })).get_versions
  return versions.map((version: WorkVersion) => {
    const document = { ...service.document, ...version.document }
    const then = { ...service, document }
    const time = versionOf(then) ?? new Date(version.created * 1000).toISOString()
    return { time, number: version.number, service: then }
  })
}
