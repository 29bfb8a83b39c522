/** Tells after a change whether its routes have a proxy, and whether that could open their ports. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { unservedText } from '../../protocol/network/routes.ts'
import { GetFlags } from '../../protocol/operator/index.ts'
import { GetRoutes, GetServices, type WorkChange } from '../../protocol/work/index.ts'
import { shortName } from '../../protocol/work/names.ts'
import { poll, realTime } from '../base/time.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import type { Terminal } from '../terminal/terminal.ts'
import type { WorkloadDocuments } from '../workloads/spec.ts'
import { routesOf } from '../workloads/traffic.ts'
import { callScheduler } from './client.ts'

/** A proxy hears of a route, tries its port, and reports within this time. */
const REPORT_MS = 400
/** How long to wait for a proxy that was started together with the command. */
const WAIT_MS = 3000
/** `meseta up` starts its proxy with the first route, which takes long on a busy machine. */
const START_MS = 30_000
const LOOK_MS = 200

export async function warnOfUnservedPorts(
  client: ClusterClient,
  changes: readonly WorkChange[],
  { service: services }: Pick<WorkloadDocuments, 'service'>,
  terminal: Terminal,
): Promise<void> {
  const published = Object.entries(services)
    .filter(([, document]) => routesOf(document).length > 0)
    .map(([name]) => shortName(name))
  const own = changes.filter(
    ({ kind, name }) => kind === 'service' && published.includes(shortName(name)),
  )
  if (own.length === 0) return
  const isRerouted = ({ change, fields }: WorkChange) =>
    change === 'create' || fields.includes('route') || fields.includes('routes')
  if (own.some(isRerouted)) {
    const forMs = (await isLocalUp(client)) ? START_MS : WAIT_MS
    await poll(
      realTime,
      { everyMs: LOOK_MS, forMs },
      async () => (await readRoutes(client))?.proxies !== 0,
    )
    await pause(REPORT_MS)
  }
  const { proxies, unserved = [] } = (await readRoutes(client)) ?? {}
  // The list of the scheduler also respects other kinds of proxy, but is empty while it is new.
  if (proxies === 0 && (own.some(isRerouted) || (await lacksProxy(client))))
    terminal.note(
      `warning: the scheduler knows of no proxy for the routes of ${own.map(({ name }) => name).join(', ')}. If there is none, an admin adds one where clients connect: with "meseta init --proxy" on a server, or "meseta join-token create agent --proxy" for an agent ("meseta up" starts its own)`,
    )
  for (const port of unserved)
    if (own.some(({ name }) => name === port.service))
      terminal.note(`warning: service ${port.service} ${unservedText(port)}`)
}

async function isLocalUp(client: ClusterClient): Promise<boolean> {
  const answer = await client.master(GetFlags).catch(() => undefined)
  const workDir = answer?.get_flags.flags?.find(({ name }) => name === 'work_dir')?.value
  return workDir !== undefined && existsSync(join(workDir, '..', 'up.json'))
}

async function lacksProxy(client: ClusterClient): Promise<boolean> {
  const answer = await callScheduler(client, GetServices, {}).catch(ignoreRefusal)
  return answer?.get_services.without_proxy !== undefined
}

/** Undefined after a refusal: the change has succeeded, whatever becomes of this question. */
async function readRoutes(client: ClusterClient) {
  return (await callScheduler(client, GetRoutes, { for_proxy: false }).catch(ignoreRefusal))
    ?.get_routes
}
