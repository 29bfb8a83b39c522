/**
 * The pages of a service's entities. Nothing here is shared between logins. A lease or a busy node can take longer
 * than a page may, so each page is read in the background, and shows its last result meanwhile.
 */
import { LRUCache } from 'lru-cache'
import { GetService } from '../../../../protocol/work/index.ts'
import { withTimeout } from '../../../../src/base/time.ts'
import { CallError, TransportError } from '../../../../src/runtime/index.ts'
import { link } from '../../../../src/ui/address.ts'
import type { MissingView, View } from '../../../../src/ui/view-models/index.ts'
import { allows } from '../../access/viewers.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import type { GatewayContext } from '../../context.ts'
import { entryOf } from '../../entry-of.ts'
import { CallRefused, ignoring } from '../../http/responses.ts'
import type { Page } from '../views/sources.ts'
import { ServiceConnection } from './connection.ts'
import { listServices, readEntities } from './views.ts'

/** Less than the time that the cache of views gives a page. */
const WAIT_MS = 1_500
const REFRESH_MS = 1_000
/** Each refusal of a lease is a record in the audit log. */
const REFRESH_DENIED_MS = 20_000
/** A result that is overdue for this long must not pass for the present state. */
const OUTDATED_MS = 9_000
const KEPT_MAX = 50

interface Reading {
  /** `atMs` is monotonic. */
  last?: { readonly view: View; readonly atMs: number }
  next?: Promise<void> | undefined
}

interface Viewer {
  readonly connections: LRUCache<string, ServiceConnection>
  readonly readings: LRUCache<string, Reading>
}

/** The name of a node need not be valid for a service. */
const ifNoService = ignoring('NOT_FOUND', 'NO_RESPONDERS', 'INVALID_MESSAGE')

const viewers = new WeakMap<GatewayContext, Viewer>()

export async function entitiesView(page: Page): Promise<View> {
  const { context, path, query, mayLease } = page
  if (!mayLease) return denied
  const { clock } = context.cluster
  const viewer = entryOf(
    viewers,
    context,
    (): Viewer => ({
      connections: new LRUCache({ max: KEPT_MAX }),
      readings: new LRUCache({ max: KEPT_MAX }),
    }),
  )
  const reading = entryOf(viewer.readings, `${link(...path)}?${query}`, (): Reading => ({}))
  const ageMs = () => clock.monotonic() - (reading.last?.atMs ?? Number.NEGATIVE_INFINITY)
  const dueMs = reading.last?.view === denied ? REFRESH_DENIED_MS : REFRESH_MS
  if (ageMs() >= dueMs) {
    reading.next ??= read(page, viewer)
      .catch(refusalView)
      .then((view) => {
        reading.last = { view, atMs: clock.monotonic() }
      }, context.fault)
      .finally(() => {
        reading.next = undefined
      })
    await withTimeout(reading.next, clock, WAIT_MS)
  }
  return ageMs() < dueMs + OUTDATED_MS ? reading.last!.view : connecting
}

async function read(page: Page, { connections }: Viewer): Promise<View> {
  const { context, path } = page
  // Nodes that were started by hand have no rules of their own. Root could read their data anyway.
  const seesAll = allows(context, 'use_role', '*') && allows(context, 'run_tasks', 'root')
  const enterOwn = () => entryOf(connections, '', () => new ServiceConnection(context)).enter()
  const [, given] = path
  if (given === undefined) return seesAll ? listServices(await enterOwn()) : denied
  // A member may leave out her team's role, which the nodes have in the name of their service.
  const asked = askScheduler(GetService, { get_service: { name: given } }, context)
  const found = await (seesAll ? asked.catch(ifNoService) : asked)
  if (found === undefined) return readEntities(await enterOwn(), given, page, true)
  const { name } = found.get_service.service
  const connection = entryOf(connections, name, () => new ServiceConnection(context, name))
  return readEntities(await connection.enter(), name, page)
}

const missing = (title: string, text: string): MissingView => ({ page: 'missing', title, text })

const connecting = missing('Connecting to the service', 'This can take a few seconds.')
const denied = missing(
  'You may not see this page',
  'Only those who may start the tasks of a service see its entities.',
)

function refusalView(error: unknown): MissingView {
  if (error instanceof CallRefused && error.code === 'DENIED') return denied
  if (
    !(error instanceof CallRefused || error instanceof CallError || error instanceof TransportError)
  )
    throw error
  const cause = error.message.replace(/\.?$/, '.')
  if (error.code === 'NOT_FOUND') return missing('There are no such entities', cause)
  return missing('The entities cannot be shown', `This page keeps trying. The cause: ${cause}`)
}
