/** `/v2/apps/ID/versions`: earlier versions of an app, and how to return to them. */
import {
  GetVersions,
  RevertService,
  ScaleService,
  type WorkDeployment,
} from '../../../protocol/work/index.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { type Service, stampOf } from './app-definition.ts'
import { appNamed, type Dependencies, requireService } from './dependencies.ts'
import { lastDeployment, timeOf } from './deployment-state.ts'
import type { RequestContext } from './request-context.ts'
import { MarathonError, marathonResponse } from './responses.ts'
import { validationError } from './validate-body.ts'

/** Newest first, as scripts expect that look for the previous one. */
export async function listVersions({ id, deps }: RequestContext): Promise<Response> {
  const versions = await versionsOf(await requireService(id, deps), deps)
  return marathonResponse(200, { versions: versions.map(timeOfVersion).reverse() })
}

export async function showVersion({ id, item: time, deps }: RequestContext): Promise<Response> {
  const versions = await versionsOf(await requireService(id, deps), deps)
  const found = versions.find((each) => timeOfVersion(each) === normalTime(time))
  if (found === undefined)
    throw new MarathonError(404, `App '${id}' does not exist in version ${time}`)
  return marathonResponse(200, await appNamed(found, deps))
}

export async function requireVersion(
  service: Service,
  time: string,
  deps: Dependencies,
): Promise<Service> {
  const versions = await versionsOf(service, deps)
  const found = versions.find((each) => timeOfVersion(each) === normalTime(time))
  if (found !== undefined) return found
  throw validationError([{ path: '/version', problem: `there is no version ${time} any more` }])
}

/** @param earlier one of `versionsOf` */
export async function revertTo(
  service: Service,
  earlier: Service,
  deps: Dependencies,
): Promise<void> {
  const { name, version, count } = earlier.state
  if (version !== service.state.version)
    await deps.ask(RevertService, { revert_service: { name, version, count } })
  else if (count !== service.state.count && service.document.scale === undefined)
    await deps.ask(ScaleService, { scale_service: { name, count } })
}

/** Clients that parse a version may write it back in another form. */
export function normalTime(text: string): string {
  const ms = Date.parse(text)
  return Number.isNaN(ms) ? text : new Date(ms).toISOString()
}

export function timeOfVersion(service: Service): string {
  return timeOf(lastDeployment(service).started)
}

/**
 * The service as it was after each deployment, oldest first. A stored version whose deployments are
 * not known counts as one.
 */
export async function versionsOf(service: Service, { ask }: Dependencies): Promise<Service[]> {
  const { state, deployments } = service
  const answer = await ask(GetVersions, { get_versions: { name: state.name } })
  const byTime = new Map<string, Service>()
  for (const { number, created, document: stored } of answer.get_versions.versions) {
    const document = stored as unknown as ServiceDocument
    const add = (history: WorkDeployment[]) => {
      const { count } = lastDeployment({ deployments: history })
      const then = {
        ...service,
        document,
        deployments: history,
        state: { ...state, version: number, count },
      }
      byTime.set(timeOfVersion(then), then)
    }
    const stamp = Date.parse(stampOf(document) ?? '') / 1000 || created
    const isKnown = deployments.some(
      ({ version, started }) => version === number || started === stamp,
    )
    if (!isKnown)
      add([{ number, version: number, count: document.count ?? state.count, started: stamp }])
    for (const [index, { version }] of deployments.entries())
      if (version === number) add(deployments.slice(0, index + 1))
  }
  return [...byTime].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, then]) => then)
}
