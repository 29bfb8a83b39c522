/**
 * Finds entities by the beginning of their id, in all services. It reads the pages of their types, so
 * the same rights apply. Each service costs a connection and a record in the audit log, so the search
 * runs only on request.
 */
import { GetServices } from '../../../../protocol/work/index.ts'
import { link } from '../../../../src/ui/address.ts'
import type { EntitySearchView, View } from '../../../../src/ui/view-models/index.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import { ignoring } from '../../http/responses.ts'
import { entitiesView } from '../entities/index.ts'
import { byText } from '../pagination.ts'
import type { Page } from './sources.ts'

const servicesMax = 10
/** For each type. */
const idsMax = 10

type Results = Pick<EntitySearchView, 'rows' | 'gaps'>

/** `/entities?tab=search&q=o-17` */
export async function entitySearchView(page: Page): Promise<View> {
  if (!page.mayLease) return entitiesView(page)
  const prefix = page.query.get('q')?.trim() ?? ''
  const services = prefix === '' ? [] : await servicesWithState(page)
  const results = await Promise.all(
    services.slice(0, servicesMax).map((service) => searchService(page, service, prefix)),
  )
  const skipped = services.slice(servicesMax).map((service) => ({
    name: service,
    text: `Not searched, because a search covers ${servicesMax} services`,
    link: withPrefix(link('entities', service), prefix),
  }))
  return {
    page: 'entity-search',
    rows: results.flatMap(({ rows }) => rows),
    gaps: [...results.flatMap(({ gaps }) => gaps), ...skipped],
  }
}

/** Includes the nodes that were started by hand, if the viewer may see them. */
async function servicesWithState(page: Page): Promise<string[]> {
  const [answer, own] = await Promise.all([
    askScheduler(GetServices, { notable: true }, page.context).catch(ignoring('NO_RESPONDERS')),
    entitiesView({ ...page, path: ['entities'], query: new URLSearchParams() }),
  ])
  const stateful = answer?.get_services.services.filter(({ replicas }) => replicas) ?? []
  const found = [...stateful, ...(own.page === 'entity-services' ? own.rows : [])]
  return [...new Set(found.map(({ name }) => name))].sort(byText)
}

async function searchService(page: Page, service: string, prefix: string): Promise<Results> {
  const query = new URLSearchParams({ q: prefix })
  const read = async (...names: string[]) => ({
    names,
    view: await entitiesView({ ...page, path: ['entities', ...names], query }),
  })
  const first = await read(service)
  const otherTypes = first.view.page === 'entities' ? first.view.types.slice(1) : []
  const lists = [first, ...(await Promise.all(otherTypes.map((type) => read(service, type))))]
  const rows: Results['rows'][number][] = []
  const gaps: Results['gaps'][number][] = []
  for (const { names, view } of lists) {
    const gap = { name: names.join(' / '), link: withPrefix(link('entities', ...names), prefix) }
    if (view.page === 'missing') gaps.push({ ...gap, text: view.title })
    if (view.page !== 'entities') continue
    const { type, listing } = view
    rows.push(...listing.entities.slice(0, idsMax).map(({ id }) => ({ service, type, id })))
    if (listing.entities.length > idsMax || listing.next !== undefined)
      gaps.push({ ...gap, text: `More entities of the type ${type} match` })
  }
  return { rows, gaps }
}

function withPrefix(address: string, prefix: string): string {
  return `${address}?${new URLSearchParams({ q: prefix })}`
}
