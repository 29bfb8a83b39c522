/**
 * The names of services on an agent's host. This actor follows the scheduler's table, stores it, and
 * keeps the host's resolver (src/names) running, which does the rest. It passes on what the resolver
 * has refused. Supervised by the agent's node.
 */
import { isDeepStrictEqual } from 'node:util'
import type { NameTable } from '../../protocol/network/names.ts'
import { RESOLVER_FORMAT, teamsIn } from '../../src/names/index.ts'
import {
  type ChildSpec,
  type Context,
  child,
  type HostContext,
  table,
} from '../../src/runtime/index.ts'
import { version } from '../../src/version.ts'
import type { HostSupport } from '../containers/index.ts'
import { admissionChildren } from './admission.ts'
import { followNames } from './following.ts'
import { NamesHost } from './host.ts'
import { PolicyReports } from './reports.ts'
import { chosenRange, type HostNames, type NamesOptions } from './support.ts'

export { type NamesOptions, namesOptions, withNames } from './support.ts'

const CHECK_MS = 1000
/** While the resolver starts. */
const CHECK_SOON_MS = 100

interface Args {
  readonly names: HostNames
  readonly host: NamesHost
  readonly firewall: HostSupport['firewall']
}

interface State extends Args {
  /** Returns a table that is not stored yet. */
  unstored: (() => NameTable) | undefined
  /** A table is on its way. */
  isExpected: boolean
  isWorking: boolean
  isStopping: boolean
  /** The last one that was logged. */
  problem: string | undefined
  readonly reports: PolicyReports
  /** The first addresses of the hosts whose others the table has. */
  listedHosts: ReadonlySet<string>
  /** Of the newest table. Its revision is empty after a gap. */
  stored?: { readonly revision: string; readonly teams: HostNames['loadedTeams'] }
}

const behaviour = table<State, [], Args>({
  label: 'names',
  messages: [],
  init({ names, host, firewall }, cx) {
    const state: State = {
      names,
      host,
      firewall,
      unstored: undefined,
      problem: undefined,
      reports: new PolicyReports(),
      listedHosts: new Set(),
      isExpected: false,
      isWorking: false,
      isStopping: false,
    }
    followNames(cx, names.isActive, {
      expected() {
        state.isExpected = true
        names.isActive = true
      },
      changed(newest) {
        state.isExpected = false
        state.unstored = newest
        work(state, cx)
      },
      failed() {
        state.isExpected = false
      },
    })
    work(state, cx)
    return state
  },
  handlers: {},
  stopping(state, cx) {
    state.isStopping = true
    work(state, cx)
  },
})

/** One job at a time. Changes that arrive during a job go into the next one. */
function work(state: State, cx: Context): void {
  if (state.isWorking) return
  const { host, names, unstored } = state
  state.isWorking = true
  if (state.isStopping) {
    cx.job(
      () => host.leave(),
      () => cx.stop(),
    )
    return
  }
  const newest = unstored?.()
  state.unstored = undefined
  if (newest !== undefined) {
    state.firewall?.admit(newest.entries.flatMap(({ host }) => host ?? []))
    state.listedHosts = new Set(newest.entries.flatMap((each) => each.host_addresses?.[0] ?? []))
    state.stored = { revision: newest.revision, teams: teamsIn(newest) }
    if (!isDeepStrictEqual(state.stored.teams, names.loadedTeams)) names.loadedTeams = undefined
  }
  names.isActive ||= newest !== undefined && newest.entries.length > 0
  cx.job(
    async () => {
      if (newest !== undefined) await host.store(newest)
      return host.maintain()
    },
    (outcome) => {
      state.isWorking = false
      const { hasTable = names.isActive, status } = outcome.ok ? outcome.value : {}
      const problem = outcome.ok ? status?.problem : outcome.error.message
      logProblem(state, problem, status?.policy?.problem, cx)
      if (status?.policy !== undefined) state.reports.send(status.policy, state.listedHosts, cx)
      if (state.stored?.revision && state.stored.revision === status?.policy?.revision)
        names.loadedTeams = state.stored.teams
      if (state.isStopping || state.unstored !== undefined) return work(state, cx)
      if (!outcome.ok) state.unstored = unstored
      names.isActive = hasTable || state.isExpected
      const isStarting = hasTable && problem === undefined && status?.isServing !== true
      cx.after('work', isStarting ? CHECK_SOON_MS : CHECK_MS, () => work(state, cx))
    },
  )
}

function logProblem(
  state: State,
  ofNames: string | undefined,
  ofPolicy: string | undefined,
  cx: Context,
): void {
  const problem =
    (ofNames && `names of services do not work on this host: ${ofNames}`) ??
    (ofPolicy && `this host does not keep the tasks of teams and projects apart: ${ofPolicy}`)
  if (problem !== undefined && problem !== state.problem) cx.log('error', problem)
  state.problem = problem
}

/**
 * Without names, the agent only learns which hosts may reach private ports.
 * @param address at which other hosts reach this one
 */
export async function namesChildren(
  { names, firewall }: HostSupport,
  options: NamesOptions,
  address: string,
  { node, ports }: HostContext,
): Promise<ChildSpec[]> {
  const range = chosenRange(options)
  if (names === undefined || !range.ok) return admissionChildren(firewall)
  const { directory } = names
  const job = { directory, range: range.value, address, version, format: RESOLVER_FORMAT }
  const host = new NamesHost(job, node, ports)
  // The actor starts only when the broker answers. It reports any problem then.
  await host.maintain().catch(() => {})
  const args = { names, host, firewall }
  return [child({ id: 'names', behaviour, args, restart: 'permanent', shutdownMs: 10_000 })]
}
