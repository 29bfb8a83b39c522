/**
 * Tells the leading master about the problems of a node's replicated state and of its entities. The
 * scheduler reads those of a service from its sandboxes, so only nodes started by hand report here.
 */
import { encode } from '../../../protocol/encoding/codec.ts'
import { type HealthReport, ReportHealth } from '../../../protocol/operator/index.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { GetProblems, totalProblems } from '../../../protocol/work/problems.ts'
import { type ChildSpec, type Context, child, pid, table } from '../../runtime/index.ts'

/** Two reports in a row may be lost before the last one is too old to count. */
const intervalMs = 4000

interface State {
  /** The master may have a report of this node. */
  hasReported: boolean
}

/** The reporter for a node with these children, if they include a replicated state. */
export function problemReporter(
  children: readonly ChildSpec[],
  env: Readonly<Record<string, string | undefined>>,
): ChildSpec[] {
  if (env.MESETA_SERVICE !== undefined || !hasState(children)) return []
  return [child({ id: 'problem-reporter', behaviour, args: undefined, restart: 'permanent' })]
}

function hasState(children: readonly ChildSpec[]): boolean {
  return children.some(({ behaviour: { label }, args }) =>
    label === 'supervisor'
      ? hasState((args as { children: ChildSpec[] }).children)
      : label === 'replicated state',
  )
}

const behaviour = table<State, [], undefined>({
  label: 'problem reporter',
  messages: [],
  handlers: {},
  init(_, cx) {
    const state = { hasReported: false }
    watch(state, cx)
    return state
  },
  terminate: (state, _, cx) => report(state, undefined, cx),
})

function watch(state: State, cx: Context): void {
  cx.after('watch', intervalMs, () => {
    watch(state, cx)
    cx.ask(pid('state', cx.node), GetProblems, {}, { timeoutMs: intervalMs }, (outcome) => {
      if (!outcome.ok) return
      const isWell = Object.keys(totalProblems([outcome.value.problems])).length === 0
      report(state, isWell ? undefined : outcome.value, cx)
    })
  })
}

/** Without problems, it withdraws the last report. */
function report(state: State, problems: HealthReport['state'], cx: Context): void {
  if (problems === undefined && !state.hasReported) return
  state.hasReported = problems !== undefined
  // The master keeps one report for each name, and the node may also report on replicas.
  const sender = { node: `${cx.node}/state`, kind: 'state', host: cx.host.hostname, logs: [] }
  const report_health = problems
    ? { report: { ...sender, state: problems } }
    : { report: sender, leaving: true }
  cx.publish(subjects(cx.cluster).masterCall, encode({ type: ReportHealth.name, report_health }))
}
