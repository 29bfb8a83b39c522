/**
 * The web pages of the cluster and their data: `/` and everything below `/ui/`. Changes go through
 * `/api/v1` like any operator's changes, or through calls.ts if Mesos has no such call.
 * docs/start/web.md is the guide for users.
 */

import { GetContainers } from '../../../protocol/operator/index.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Ports } from '../../../src/runtime/ports.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import { parseLocation } from '../../../src/ui/address.ts'
import type { Usage } from '../../../src/ui/view-models/index.ts'
import { contextForLogin } from '../access/viewers.ts'
import { agentCaller } from '../cluster/ask-agent.ts'
import type { GatewayContext } from '../context.ts'
import { Query } from '../http/query.ts'
import { CallRefused, json, text } from '../http/responses.ts'
import { Assets } from './assets.ts'
import { uiCalls } from './calls.ts'
import { downloadFile, listFiles, readPiece } from './files.ts'
import type { History } from './history.ts'
import { liveStream } from './live.ts'
import { deniedActions } from './permissions.ts'
import { search } from './search.ts'
import { withTimeout } from './timeout.ts'
import { ViewCache } from './view-cache.ts'
import { explainOffers } from './views/offer-reasons.ts'
import { tasksByKey } from './views/tasks.ts'
import { listWorkloads, type Workloads } from './views/workloads.ts'

export { History } from './history.ts'
export { recorder } from './recorder.ts'

const addressLengthMax = 4096
/** The search continues without services and jobs if their scheduler takes longer. */
const schedulerMs = 500

/** The data of the pages, by their names below `/ui/`. */
export const dataEndpoints = [
  'live',
  'find',
  'tasks',
  'event',
  'why',
  'session',
  'usage',
  'files',
  'file',
  'download',
] as const

type Answer = (query: Query, request: Request) => Response | Promise<Response>

/** Answers requests for `/` and below `/ui/`. Rejects with CallRefused. */
export function webUi(
  context: GatewayContext,
  history: History,
  { clock, disk }: Pick<Ports, 'clock' | 'disk'>,
): (request: Request) => Promise<Response> {
  const assets = new Assets(disk)
  const sources = { context, history, now: () => clock.now() }
  const shared = new ViewCache(sources, clock)
  const { mirror, fault } = context
  /** Agents check the caller's permissions, even if the gateway itself has no rules. */
  const contextOf = (request: Request) =>
    context.principal === undefined ? contextForLogin(request, context) : context

  const answers: Readonly<Record<string, Answer>> = {
    live(query, request) {
      const address = query.text('at') ?? '/'
      if (address.length > addressLengthMax) return text(414, 'The address is too long.')
      const isReadOnly = loginOf(request)?.readOnly === true
      const denied = deniedActions(contextOf(request), isReadOnly)
      // Logins that see all of the cluster share their pages, but not the right to a service's data.
      const maker =
        parseLocation(address).path[0] === 'entities'
          ? new ViewCache({ ...sources, context: contextOf(request), mayLease: !isReadOnly }, clock)
          : shared
      return liveStream({ address, denied, maker, mirror, clock, fault })
    },
    async find(query) {
      const wanted = (query.text('q') ?? '').trim()
      const [contents, workloads] = await Promise.all([
        mirror.read(),
        withTimeout(listWorkloads(sources, wanted).catch(noneWithoutScheduler), clock, schedulerMs),
      ])
      return json(search(wanted, { contents, history }, workloads))
    },
    async tasks(query) {
      const keys = (query.text('keys') ?? '').split(' ')
      return json(tasksByKey(keys, { contents: await mirror.read(), history }))
    },
    event(query) {
      const event = history.event(query.integer('id') ?? 0)
      return event === undefined ? text(404, 'This event is no longer available.') : json(event)
    },
    why: async (query) => json(await explainOffers(query.text('framework') ?? '', sources)),
    session: (_query, request) => json({ principal: loginOf(request)?.principal }),
    usage: (query, request) => usageOf(query, contextOf(request)),
    files: (query, request) => listFiles(query, request, contextOf(request)),
    file: (query, request) => readPiece(query, request, contextOf(request)),
    download: (query, request) => downloadFile(query, contextOf(request)),
  } satisfies Record<(typeof dataEndpoints)[number], Answer>

  return async (request) => {
    const { pathname } = new URL(request.url)
    // The path may begin with `/master`, as for all pages.
    const [, name = 'index.html'] = /\/ui\/+(.*?)\/*$/.exec(pathname) ?? []
    const call = Object.hasOwn(uiCalls, name) ? uiCalls[name] : undefined
    if (request.method === 'POST' && call !== undefined) {
      return call(request, contextOf(request))
    }
    const allowed = call === undefined ? ['GET', 'HEAD'] : ['POST']
    if (!allowed.includes(request.method)) {
      return text(405, `${request.method} is not allowed here.`, { allow: allowed.join(', ') })
    }
    const answer = Object.hasOwn(answers, name) ? answers[name] : undefined
    if (answer !== undefined) return answer(new Query(request), request)
    return (
      (await assets.answer(name, request.headers)) ?? text(404, `There is no page ${pathname}.`)
    )
  }
}

function noneWithoutScheduler(error: unknown): Workloads {
  if (error instanceof CallRefused && error.code === 'NO_RESPONDERS')
    return { services: [], jobs: [] }
  throw error
}

/** `?agent=ID&container=ID`: null if the container is gone or nothing is measured there. */
async function usageOf(query: URLSearchParams, context: GatewayContext): Promise<Response> {
  const wanted = query.get('container')
  const ask = agentCaller(query.get('agent') ?? '', context)
  const { get_containers } = await ask(GetContainers, { get_containers: { show_nested: true } })
  const found = get_containers.containers.find(({ container_id }) => container_id.value === wanted)
  const measured = found?.resource_statistics
  if (measured === undefined) return json(null)
  const { timestamp, cpus_user_time_secs: user, cpus_system_time_secs: system } = measured
  const usage: Usage = {
    at: timestamp * 1000,
    ...defined({
      cpuSeconds: user === undefined ? undefined : user + (system ?? 0),
      mem: measured.mem_rss_bytes === undefined ? undefined : measured.mem_rss_bytes / 2 ** 20,
    }),
  }
  return json(usage)
}
