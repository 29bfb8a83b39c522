/** Whether the other masters answer, for those who may ask only the leader. */
import { Positions } from '../../../protocol/log.ts'
import { type Context, pid } from '../../../src/runtime/index.ts'
import type { MasterState } from '../books/state.ts'

/** Calls `then` with a gauge for each other master: 1 if its replica answers in time, else 0. */
export function measureReplicas(
  { masters }: MasterState,
  timeoutMs: number,
  cx: Context,
  then: (gauges: Record<string, number>) => void,
): void {
  const others = masters.filter((node) => node !== cx.node)
  const gauges: Record<string, number> = {}
  let left = others.length
  if (left === 0) then(gauges)
  for (const node of others) {
    cx.ask(pid('log', node), Positions, {}, { timeoutMs }, ({ ok }) => {
      gauges[`registrar/log/replicas/${node}/reachable`] = Number(ok)
      if (--left === 0) then(gauges)
    })
  }
}
