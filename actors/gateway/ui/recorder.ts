/**
 * Records the cluster's events, metrics and shares for the history of the pages. The history
 * outlives a crash of this actor.
 */

import { encode } from '../../../protocol/encoding/codec.ts'
import { GetAcls, GetAgentHealth, GetMetrics, GetRoles } from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { type ChildSpec, type Context, table } from '../../../src/runtime/index.ts'
import { aclsOfPolicy } from '../../../src/security/acl/index.ts'
import { answerIn } from '../cluster/answers.ts'
import type { ReadCache } from '../cluster/read-cache.ts'
import { metricValues } from '../metrics/cluster-families.ts'
import { type History, sampleMs } from './history.ts'

export interface RecorderArgs {
  readonly history: History
  readonly reads: ReadCache
}

const behaviour = table<RecorderArgs, [], RecorderArgs>({
  label: 'recorder',
  messages: [],
  init(args, cx) {
    const { events, parseEvent } = subjects(cx.cluster)
    cx.subscribe(events(), ({ data, subject }) =>
      args.history.hear(data, parseEvent(subject)?.kind ?? '', cx.now()),
    )
    sample(args, cx)
    return args
  },
  handlers: {},
})

function sample(args: RecorderArgs, cx: Context): void {
  const call = encode({ type: GetMetrics.name })
  cx.request(subjects(cx.cluster).masterCall, call, { timeoutMs: sampleMs }, (outcome) => {
    const answer = answerIn<Reply<typeof GetMetrics>>(outcome)
    const metrics = answer.ok ? metricValues(answer.value) : undefined
    if (metrics !== undefined) {
      args.history.sample(metrics, cx.now())
      sampleShares(args, cx)
      findLostAgents(args, cx)
      learnTeams(args, cx)
    }
    // There may be no leader yet.
    cx.after('sample', metrics === undefined ? 1000 : sampleMs, () => sample(args, cx))
  })
}

/** The allocator's metrics of roles include offers, so they would show idle frameworks as busy. */
function sampleShares({ history, reads }: RecorderArgs, cx: Context): void {
  const totals = Object.fromEntries(
    ['cpus', 'mem', 'disk', 'gpus'].map((name) => [
      name,
      history.latest.get(`master/${name}_total`) ?? 0,
    ]),
  )
  // A new leader does not know the shares until agents have registered.
  if (!Object.values(totals).some(Boolean)) return
  cx.job(
    () => reads.read(GetRoles),
    (outcome) => {
      if (outcome.ok) history.shares.sample(outcome.value.get_roles.roles ?? [], totals, cx.now())
    },
  )
}

/** The gateway's own rules are read only when somebody logs in, which may be after the events. */
function learnTeams({ history, reads }: RecorderArgs, cx: Context): void {
  cx.job(
    () => reads.read(GetAcls),
    (outcome) => {
      const policy = outcome.ok ? outcome.value.get_acls.policy : undefined
      const acls = policy && aclsOfPolicy(policy, undefined)
      if (acls?.ok) history.owners.acls = acls.value
    },
  )
}

/** Events tell only of agents that become unreachable while this gateway listens. */
function findLostAgents({ history, reads }: RecorderArgs, cx: Context): void {
  const { lostAgents } = history
  const count = history.latest.get('master/slaves_unreachable')
  if (count === 0 && lostAgents.size === 0) return
  cx.job(
    () => reads.read(GetAgentHealth),
    (outcome) => {
      if (!outcome.ok) return
      lostAgents.clear()
      for (const { id, hostname, state, since = 0 } of outcome.value.get_agent_health.agents) {
        if (state !== 'unreachable') continue
        if (hostname !== undefined) history.noteHost(id, hostname)
        lostAgents.set(id, { id, host: history.hostOf(id), at: Math.round(since * 1000) })
      }
    },
  )
}

export function recorder(args: RecorderArgs): ChildSpec<RecorderArgs> {
  return { id: 'recorder', behaviour, args }
}
