/** Calls about traffic. */
import { entries } from '../../../src/paging/index.ts'
import type { Handlers } from '../api/calls.ts'
import { change, refusal } from './calls.ts'
import { tellRoute } from './routing.ts'

export const trafficCalls: Handlers<'GET_ROUTES' | 'SHARE_TRAFFIC'> = {
  GET_ROUTES(desk, _call, answer) {
    // Right after an election, some services have not been looked at yet.
    for (const [record, work] of desk.work) if (!desk.todo.has(record)) tellRoute(desk, work)
    const all = [...desk.routes.values()].sort((a, b) => (a.service < b.service ? -1 : 1))
    answer.listed({ get_routes: { routes: entries(all, (route) => route) } })
  },

  SHARE_TRAFFIC(desk, { share_traffic: { name, shares } }, answer) {
    change(desk, name, answer, (service) => {
      const { versions, members, document } = service
      if (document.route === undefined) {
        return refusal(`${name} has no route: traffic reaches its instances without proxies`)
      }
      const unknown = Object.keys(shares).find(
        (version) => !versions.some(({ number }) => String(number) === version),
      )
      if (unknown !== undefined) {
        const running = [...new Set(members.map(({ version }) => version))].sort()
        return refusal(`${name} has no version ${unknown}; it runs ${running.join(', ')}`)
      }
      const sum = Object.values(shares).reduce((total, share) => total + share, 0)
      if (sum > 100) return refusal(`the shares add up to ${sum} %`)
      if (Object.keys(shares).length === 0) delete service.shares
      else service.shares = shares
      return undefined
    })
  },
}
