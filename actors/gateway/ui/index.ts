/**
 * The web pages of the cluster and their data: `/` and everything below `/ui/`. Changes go through
 * `/api/v1` like those of any operator, or through page-calls.ts if Mesos has no such call.
 * docs/web.md is the guide for users.
 */

import type { Ports } from '../../../src/runtime/ports.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import { inNameOf } from '../access/viewers.ts'
import type { Services } from '../context.ts'
import { Query } from '../http/query.ts'
import { json, text } from '../http/responses.ts'
import { Assets } from './assets.ts'
import { download, listFiles, readPiece } from './files.ts'
import { find } from './find.ts'
import type { History } from './history.ts'
import { liveStream } from './live.ts'
import { placeLengthMax } from './location.ts'
import { pageCalls } from './page-calls.ts'
import { soon } from './soon.ts'
import { usageOf } from './usage.ts'
import { PageMaker } from './view-cache.ts'
import { why } from './views/why.ts'
import { allWork } from './views/work.ts'

export { History } from './history.ts'
export { recorder } from './recorder.ts'

/** The search continues without services and jobs if their scheduler takes longer. */
const schedulerMs = 500

/** The data of the pages, by their names below `/ui/`. */
export const dataPages = [
  'live',
  'find',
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
export function pages(
  services: Services,
  history: History,
  { clock, disk }: Pick<Ports, 'clock' | 'disk'>,
): (request: Request) => Promise<Response> {
  const assets = new Assets(disk)
  const sources = { services, history, now: () => clock.now() }
  const maker = new PageMaker(sources, clock)
  const { mirror, fault } = services
  /** Agents check the caller's permissions, even if the gateway itself has no rules. */
  const asked = (request: Request) =>
    services.principal === undefined ? inNameOf(request, services) : services

  const answers: Readonly<Record<string, Answer>> = {
    live(query) {
      const address = query.text('at') ?? '/'
      if (address.length > placeLengthMax) return text(414, 'The address is too long.')
      return liveStream({ address, maker, mirror, clock, fault })
    },
    async find(query) {
      const [contents, work = { services: [], jobs: [] }] = await Promise.all([
        mirror.read(),
        soon(allWork(sources), clock, schedulerMs),
      ])
      return json(find(query.text('q') ?? '', contents, work))
    },
    event(query) {
      const event = history.event(query.integer('id') ?? 0)
      return event === undefined ? text(404, 'This event is no longer available.') : json(event)
    },
    why: async (query) => json(await why(query.text('framework') ?? '', sources)),
    session: (_query, request) => json({ principal: loginOf(request)?.principal }),
    usage: (query, request) => usageOf(query, asked(request)),
    files: (query, request) => listFiles(query, asked(request)),
    file: (query, request) => readPiece(query, asked(request)),
    download: (query, request) => download(query, asked(request)),
  } satisfies Record<(typeof dataPages)[number], Answer>

  return async (request) => {
    const { pathname } = new URL(request.url)
    // The path may begin with `/master`, as for all pages.
    const [, name = 'index.html'] = /\/ui\/+(.*?)\/*$/.exec(pathname) ?? []
    const call = Object.hasOwn(pageCalls, name) ? pageCalls[name] : undefined
    if (request.method === 'POST' && call !== undefined) {
      return call(request, asked(request))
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
