/** What the routes need from the cluster, and how they read services. */

import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { GetInstances, GetService, GetServices } from '../../../protocol/work/index.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import { nameOf } from '../../../src/workloads/import/marathon/paths.ts'
import { dependencyName } from '../../../src/workloads/lifecycle.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { ignoring } from '../http/responses.ts'
import { type App, appOf, idOf, type Service } from './app-definition.ts'
import type { GroupDeployments } from './group-deployments.ts'
import { MarathonError } from './responses.ts'

export interface Dependencies {
  /** Calls the scheduler of services. Rejects with CallRefused. */
  ask<M extends Message>(call: M, fields: Omit<Payload<M>, 'type'>): Promise<Reply<M>>
  /** Kills a task, as an operator does. Rejects like `ask`. */
  kill(taskId: string): Promise<void>
  /**
   * Receives the events of the cluster from now on. Calls `missed` when some may have been lost.
   * Returns a function that stops this.
   */
  listen(listener: (event: ClusterEvent) => void, missed: () => void): () => void
  readonly clock: Pick<Clock, 'now' | 'setTimeout' | 'clearTimeout'>
  readonly groupDeployments: GroupDeployments
  /** Address of this API: host and port. */
  readonly address: string
}

/** Number of services that are read at the same time. */
const READ_AT_ONCE = 32

export async function allServices(deps: Dependencies): Promise<Service[]> {
  const { services } = (await deps.ask(GetServices, {})).get_services
  const found: Array<Service | undefined> = []
  for (let begin = 0; begin < services.length; begin += READ_AT_ONCE) {
    const some = services.slice(begin, begin + READ_AT_ONCE)
    found.push(...(await Promise.all(some.map(({ name }) => serviceNamed(name, deps)))))
  }
  return found.filter((each) => each !== undefined)
}

/** Undefined if there is none. */
export async function serviceNamed(
  name: string,
  { ask }: Dependencies,
): Promise<Service | undefined> {
  const answers = await Promise.all([
    ask(GetService, { get_service: { name } }),
    ask(GetInstances, { get_instances: { name } }),
  ]).catch(ignoring('NOT_FOUND'))
  if (answers === undefined) return undefined
  const [{ get_service }, { get_instances }] = answers
  const { service: state, document: given, ...details } = get_service
  const document = given as unknown as ServiceDocument
  return { ...details, state, document, instances: get_instances.instances }
}

/** The service for the app with this path. */
export async function serviceOf(id: string, deps: Dependencies): Promise<Service | undefined> {
  const names = new Set([nameOf(id), id.slice(1)])
  for (const name of names) {
    if (!/^[\w-]{1,64}$/.test(name)) continue
    const service = await serviceNamed(name, deps)
    if (service !== undefined && idOf(service) === id) return service
  }
  return undefined
}

export async function requireService(id: string, deps: Dependencies): Promise<Service> {
  const service = await serviceOf(id, deps)
  if (service === undefined) throw new MarathonError(404, `App '${id}' does not exist`)
  return service
}

/** The app of one service. Looks up the paths of its dependencies. */
export async function appNamed(service: Service, deps: Dependencies): Promise<App> {
  const names = service.document.after.map(dependencyName)
  const others = await Promise.all(names.map((name) => serviceNamed(name, deps)))
  return appOf(service, pathsOf(others.filter((each) => each !== undefined)))
}

export function pathsOf(services: readonly Service[]): (name: string) => string {
  const paths = new Map(services.map((service) => [service.state.name, idOf(service)]))
  return (name) => paths.get(name) ?? `/${name}`
}

export function currentTime(deps: Dependencies): string {
  return new Date(deps.clock.now()).toISOString()
}
