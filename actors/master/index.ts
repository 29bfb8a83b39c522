/**
 * The master admits agents, subscribes frameworks, offers them the resources of agents, and keeps
 * track of tasks. docs/internals/master.md describes its parts.
 *
 * One supervisor restarts the master, its election, registrar and allocator together, because their
 * states depend on each other. The books are then rebuilt from the registry, the agents and the
 * schedulers. All of them except the election run only while this node holds the lease. The
 * replicated log beside them keeps running.
 */

import { join } from 'node:path'
import Type from 'typebox'
import { Elected } from '../../protocol/master/election.ts'
import { defaultGraceMs } from '../../protocol/master/preemption.ts'
import { defined } from '../../src/base/defined.ts'
import {
  type ChildSpec,
  type Context,
  child,
  describe,
  isOrderly,
  nodeModule,
  parsePid,
  pid,
  statechart,
  supervisor,
} from '../../src/runtime/index.ts'
import { aclsAnnotations, readAccess } from '../../src/security/acl/index.ts'
import { allocator, loadPolicy } from '../allocator/index.ts'
import { audit, auditSettings } from '../audit/index.ts'
import { election } from '../election/index.ts'
import { log, logOptions } from '../log/index.ts'
import { registrar } from '../registrar/index.ts'
import { takeReport } from './access/audit.ts'
import { learnDiskAge } from './agents/disk-ages.ts'
import { onAgentExited, pong } from './agents/health.ts'
import { registerAgent } from './agents/registration.ts'
import { parsePercent, removalIntervalMs } from './agents/removal-rate.ts'
import { reregisterAgent } from './agents/reregistration.ts'
import { count } from './books/counters.ts'
import type { MasterArgs } from './books/new-state.ts'
import { onOversubscribedUpdate, onResourcesUpdate } from './books/reports.ts'
import type { Agent, MasterState } from './books/state.ts'
import { serveCall } from './calls.ts'
import { foreignLeader, strongerLeader } from './exclusive.ts'
import { callsDropped } from './intake/dropped.ts'
import { CONTROL, isIntake } from './intake/intake.ts'
import { readRateLimits } from './intake/rate-limits.ts'
import { lifecycle, whileLeading } from './machine.ts'
import { makeInverseOffers } from './offers/inverse-offers.ts'
import { endProtection, noteBacklog, rescindLent } from './offers/lending.ts'
import { listOccupants } from './offers/listing.ts'
import { makeOffers } from './offers/making.ts'
import { rescindEarlier } from './offers/nominations.ts'
import { preempt } from './offers/preemption.ts'
import { settleDrains } from './operator/drain.ts'
import { configuredWeights } from './operator/weights.ts'
import { domainOf, MasterOptions } from './options.ts'
import { fromExecutor, onExecutorExited } from './tasks/executors.ts'
import { onOperationUpdate } from './tasks/operations.ts'
import { updateStatus } from './tasks/statuses.ts'

export { MasterOptions } from './options.ts'

/**
 * Messages of agents and allocations share one mailbox, with room for the re-registration of 50,000
 * agents at once.
 */
const mailbox = { mailboxMax: 500_000, mailboxMemory: 2 ** 31 }

/** Open while this node holds the lease. */
const FENCE = 'leadership'

/** The child spec of a master, called `master`. Its registrar and allocator live on the same node. */
export function master(args: MasterArgs): ChildSpec {
  return child({ id: 'master', behaviour, args, restart: 'permanent', ...mailbox })
}

const messages = [...whileLeading, Elected] as const

/**
 * A handler for messages of registered agents. Drops messages of other senders.
 * @param name the name of Mesos' counter for them, if any
 */
function ofAgent<Body>(
  handle: (state: MasterState, agent: Agent, body: Body, cx: Context) => void,
  name?: string,
): (state: MasterState, body: Body, cx: Context) => void {
  const counter = name && `master/messages_${name}`
  return (state, body, cx) => {
    const agent = state.agentsByPid.get(cx.from)
    if (counter !== undefined) count(state, counter)
    if (agent !== undefined) handle(state, agent, body, cx)
  }
}

const behaviour = statechart<MasterState, typeof messages, MasterArgs>({
  label: 'master',
  messages,
  machine: lifecycle,
  handlers: {
    REGISTER_AGENT: registerAgent,
    REREGISTER_AGENT: reregisterAgent,
    OPERATION_UPDATE: ofAgent(onOperationUpdate, 'operation_status_update'),
    UPDATE_RESOURCES: ofAgent(onResourcesUpdate, 'update_slave'),
    UPDATE_OVERSUBSCRIBED: ofAgent(onOversubscribedUpdate, 'update_slave'),
    STATUS_UPDATE: ofAgent(updateStatus, 'status_update'),
    EXITED_EXECUTOR: ofAgent(onExecutorExited, 'exited_executor'),
    EXECUTOR_MESSAGE: ofAgent(fromExecutor, 'executor_to_framework'),
    DISK_AGED: ofAgent(learnDiskAge),
    PONG: ofAgent(pong),
    AGENT_AUDIT: ofAgent((state, agent, report, cx) => {
      takeReport(state, report, cx, parsePid(agent.pid).node)
      cx.reply({})
    }),
    ALLOCATION: makeOffers,
    INVERSE_ALLOCATION: makeInverseOffers,
    LIST_OCCUPANTS: listOccupants,
    PREEMPT: preempt,
    END_PROTECTION: endProtection,
    RESCIND_LENT: rescindLent,
    RESCIND_EARLIER: rescindEarlier,
    CALLS(state, { calls, waited_ms = 0 }, cx) {
      noteBacklog(state, waited_ms, cx)
      for (const call of calls) serveCall(state, call, cx)
      cx.reply({})
    },
    CALLS_DROPPED: callsDropped,
    MEMBERS(state, { ensemble }) {
      state.masters = ensemble.replicas
    },
  },
  settled: settleDrains,
  exited(state, notice, cx) {
    onAgentExited(state, notice, cx)
    if (isIntake(notice.pid, cx) && !isOrderly(notice.reason)) {
      throw new Error(`${notice.pid} ended: ${describe(notice.reason)}`)
    }
  },
})

function logDirectory({ work_dir, log_dir }: MasterOptions): string {
  return log_dir || join(work_dir, 'log')
}

export default nodeModule({
  name: 'master',
  summary: 'Registers agents, offers their resources to frameworks, and tracks tasks.',
  options: Type.Object({ ...MasterOptions.properties, ...auditSettings }),
  directories: (options) => [logDirectory(options)],
  // Separate connections, so that floods of framework calls affect neither the lease nor calls of
  // operators.
  lanes: ['frameworks', CONTROL],
  vouched: 'hears',
  // Likewise for the simultaneous return of all agents. Masters that are added later are not in the list.
  near: (options, node) => [...logOptions(options, node).replicas, 'log@*', 'audit@*'],
  // Without automatic initialization, the operator decides when a new log begins.
  objection: async ({ log_auto_initialize, join }, view) =>
    log_auto_initialize && !join ? foreignLeader(view) : undefined,
  rival: strongerLeader,
  async children(options, { node, ports }) {
    configuredWeights(options)
    removalIntervalMs(options.agent_removal_rate_limit)
    parsePercent(options.recovery_agent_removal_limit)
    const { lease_ms: leaseMs } = options
    const replicas = logOptions(options, node)
    const replicated = log({ path: logDirectory(options), leaseMs, ...replicas })
    const allocations = allocator({
      policy: await loadPolicy(options.allocator),
      allocationIntervalMs: options.allocation_interval_ms,
      minAllocatableResources: options.min_allocatable_resources,
      filterGpuResources: options.filter_gpu_resources,
      fairSharingExcludedResourceNames: options.fair_sharing_excluded_resource_names,
      recoveryFactor: options.allocator_agent_recovery_factor,
      recoveryTimeoutMs: options.allocator_recovery_timeout_ms,
      exclusiveOffers: options.exclusive_offers ?? false,
      preemption: options.preemption ?? 'off',
      preemptionGraceMs: options.preemption_grace_ms ?? defaultGraceMs,
      ...defined({
        nominationTimeoutMs: options.nomination_timeout_ms,
        region: domainOf(options)?.fault_domain?.region.name,
      }),
    })
    const args = {
      options,
      rates: await readRateLimits(options.rate_limits, ports.disk),
      access: await readAccess(options, ports.disk),
      masters: replicas.replicas,
      registrar: pid('registrar', node),
      allocator: pid('allocator', node),
    }
    const behindFence = [
      registrar({ node, backupDir: options.backup_dir }),
      child(allocations),
      master(args),
    ]
    return [
      { ...replicated, annotations: aclsAnnotations(args.access.document) },
      audit(join(options.work_dir, 'audit'), options),
      supervisor(
        'leadership',
        [
          election({
            node,
            leaseMs,
            leader: pid('master', node),
            fence: FENCE,
            tellsMembers: true,
          }),
          ...behindFence.map((spec) => ({ ...spec, fence: FENCE })),
        ],
        { strategy: 'one_for_all', intensity: 10, periodMs: 60_000 },
      ),
    ]
  },
})
