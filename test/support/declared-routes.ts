/** Compares the routes that the product declares with the rows of the tests' tables. */
import { knownPaths, routeOf } from '../../actors/gateway/http/paths.ts'
import { marathonRoutes } from '../../actors/gateway/marathon/index.ts'
import { uiCalls } from '../../actors/gateway/ui/calls.ts'
import { dataEndpoints } from '../../actors/gateway/ui/index.ts'
import { views } from '../../actors/gateway/ui/view-cache.ts'
import { v0Paths } from '../../actors/gateway/v0/handlers.ts'
import { v0Writes } from '../../actors/gateway/v0/writes.ts'
import * as table from './access-table.ts'
import { assert } from './suite.ts'

export function assertRows(what: string, declared: Iterable<string>, rows: Iterable<string>): void {
  const present = new Set(rows)
  assert.equal(
    [...declared].filter((each) => !present.has(each)),
    [],
    `${what} without a row in the test's table`,
  )
}

const partsOf = (rows: readonly table.RouteRow[]) =>
  rows.map(([line]) => {
    const [method = '', address = ''] = line.split(' ')
    const { pathname, searchParams } = new URL(address, 'http://gateway')
    return { method, pathname, path: routeOf(pathname).path, searchParams }
  })

export function assertRowsOfGateway(): void {
  const withOwnRows = ['/api/v1', '/api/v1/scheduler', '/agents', '/v2']
  const ofMaster = partsOf(table.masterRouteRows)
  const ofAgent = partsOf(table.agentRouteRows)
  const paths = [...ofMaster, ...ofAgent].map(({ path }) => path)
  assertRows('paths', [...knownPaths, ...v0Paths], [...withOwnRows, ...paths])
  const changes = ofMaster.map(({ method, path }) => `${method} ${path}`)
  assertRows('changes', Object.keys(v0Writes), changes)
  assertRows(
    "Marathon's routes",
    marathonRoutes.flatMap(([path, pages]) => Object.keys(pages).map((verb) => `${verb} ${path}`)),
    partsOf(table.marathonRouteRows).map(({ method, pathname }) => {
      const [path] = marathonRoutes.find(([each]) => each.test(pathname.slice(1))) ?? []
      return `${method} ${path}`
    }),
  )
  const pages = partsOf(table.pageRouteRows)
  const data = pages.map(({ pathname }) => pathname.slice(1))
  assertRows(
    'data of pages',
    [...dataEndpoints, ...Object.keys(uiCalls)],
    [...data, 'work', 'shell'],
  )
  const shown = pages.flatMap(({ searchParams }) => searchParams.get('at')?.split(/[/?]/)[1] ?? [])
  assertRows('pages', Object.keys(views), shown)
}
