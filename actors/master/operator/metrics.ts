/** Counters and gauges of a master, with Mesos' names where they exist. */

import { Measure } from '../../../protocol/allocator/index.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import { masterCalls } from '../../../protocol/operator/index.ts'
import { allSchedulerEvents, schedulerCalls } from '../../../protocol/scheduler/index.ts'
import {
  type AgentInfo,
  type Metric,
  type Resource,
  terminalTaskStates,
} from '../../../protocol/v1/index.ts'
import {
  equalResources,
  isRevocable,
  quantityMillis,
  withoutAllocation,
} from '../../../src/resources/index.ts'
import type { Context, Outcome } from '../../../src/runtime/index.ts'
import { askPositions } from '../../log/index.ts'
import type { MasterState } from '../books/state.ts'
import type { Usage } from '../books/surveys.ts'
import { measureCalls } from '../intake/intake.ts'
import { survey } from './usage.ts'

/**
 * Answers with the metrics of the master and, if they respond in time, of its allocator, its
 * intake and the other masters.
 */
export function answerMetrics(
  state: MasterState,
  tell: (metrics: Metric[]) => void,
  cx: Context,
): void {
  cx.ask(state.allocator, Measure, {}, { timeoutMs: TIMEOUT_MS }, (outcome) => {
    const ofAllocator = outcome.ok ? outcome.value.metrics : []
    measureCalls(TIMEOUT_MS, cx, (ofCalls) => {
      const tellAll = function* (usage: Usage, ofReplicas: Record<string, number>) {
        const gauges = {
          ...ofReplicas,
          ...(yield* resourceGauges(usage)),
          'master/tasks_unreachable': yield* countUnreachable(state),
          'registrar/registry_size_bytes': yield* registryBytes(state),
        }
        tell([...ofAllocator, ...ofCalls, ...metrics(state, usage, gauges, cx.now())])
      }
      const others = state.masters.filter((node) => node !== cx.node)
      askPositions('log', others, { timeoutMs: TIMEOUT_MS }, cx, (outcomes) =>
        survey(state, (usage) => tellAll(usage, replicaGauges(outcomes)), cx),
      )
    })
  })
}

/** Time limit for each of them. */
const TIMEOUT_MS = 1000

/** All counters, so that counters of events that never happened are 0 instead of missing. */
const zeros: Readonly<Record<string, number>> = Object.fromEntries(
  [
    ...[...terminalTaskStates].map((name) => name.replace('TASK_', 'tasks_')),
    ...['valid_status_updates', 'invalid_status_updates', 'dropped_messages', 'calls_refused'],
    ...['agents_added', 'agents_removed', 'frameworks_removed', 'recovery_slave_removals'],
    ...['slave_registrations', 'slave_reregistrations', 'slave_removals'],
    ...['registered', 'unhealthy', 'unregistered'].map((why) => `slave_removals/reason_${why}`),
    ...['scheduled', 'canceled', 'completed'].map((step) => `slave_unreachable_${step}`),
    ...[
      ...['status_update_acknowledgements', 'framework_to_executor_messages'],
      'executor_to_framework_messages',
    ].flatMap((name) => [`valid_${name}`, `invalid_${name}`]),
    ...[
      ...['register_framework', 'reregister_framework', 'unregister_slave', 'update_slave'],
      ...['status_update', 'operation_status_update', 'exited_executor', 'executor_to_framework'],
    ].map((name) => `messages_${name}`),
    ...['offers_made', 'offers_declined', 'offers_rescinded', 'tasks_preempted'],
    ...['offers_lent', 'offers_taken', 'accepts_conflicted', 'dropped_calls'],
    ...['started', 'killed', 'released', 'withdrawn'].map((step) => `preemptions_${step}`),
    ...schedulerCalls.map(({ name }) => `calls/${name}`),
    ...allSchedulerEvents.map(({ name }) => `events_sent/${name}`),
    ...masterCalls.map(({ name }) => `operator_calls/${name}`),
    ...['RESERVE', 'UNRESERVE', 'CREATE', 'DESTROY', 'GROW_VOLUME', 'SHRINK_VOLUME'].map(
      (name) => `operations/${name}`,
    ),
    ...['finished', 'failed', 'error', 'dropped'].map((name) => `operations_${name}`),
  ].map((name) => [`master/${name.toLowerCase()}`, 0]),
)

function metrics(
  state: MasterState,
  usage: Usage,
  gauges: Record<string, number>,
  nowMs: number,
): Metric[] {
  const all: Record<string, number> = {
    ...zeros,
    ...Object.fromEntries(state.counters),
    'master/elected': 1,
    'master/epoch': state.epoch,
    'master/uptime_secs': (nowMs - state.startMs) / 1000,
    'master/outstanding_offers': state.offers.size,
    'master/preemptions_pending': state.notices.size,
    ...state.registryWrites.gauges('registrar/state_store_ms'),
    ...agentGauges(state, usage),
    ...frameworkGauges(state),
    ...offersTaken(state),
    ...taskGauges(usage),
    ...gauges,
  }
  return Object.entries(all)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => ({ name, value }))
}

function agentGauges(
  state: MasterState,
  { agents, connectedAgents, activeAgents }: Usage,
): Record<string, number> {
  return {
    'master/slaves_active': activeAgents,
    'master/slaves_inactive': agents - activeAgents,
    'master/slaves_connected': connectedAgents,
    'master/slaves_disconnected': agents - connectedAgents,
    'master/slaves_unreachable': state.registry.unreachable.size,
    'master/slaves_recovered': state.registry.admitted.size - state.agents.size,
  }
}

function offersTaken({ frameworks }: MasterState): Record<string, number> {
  const affected = [...frameworks.values()].filter(({ offersTaken }) => offersTaken > 0)
  return Object.fromEntries(
    affected.map(({ id, offersTaken }) => [`master/frameworks/${id}/offers_taken`, offersTaken]),
  )
}

function frameworkGauges(state: MasterState): Record<string, number> {
  const active = [...state.frameworks.values()].filter(({ phase }) => phase === 'connected').length
  return {
    'master/frameworks_active': active,
    'master/frameworks_inactive': state.frameworks.size - active,
    'master/frameworks_connected': active,
    'master/frameworks_disconnected': state.frameworks.size - active,
  }
}

const liveStates = ['STAGING', 'STARTING', 'RUNNING', 'KILLING'] as const

function taskGauges({ tasks }: Usage): Record<string, number> {
  return Object.fromEntries(
    liveStates.map((name) => [
      `master/tasks_${name.toLowerCase()}`,
      tasks.get(`TASK_${name}`) ?? 0,
    ]),
  )
}

/**
 * Tasks on unreachable agents. Tasks of frameworks without PARTITION_AWARE were reported as lost,
 * so they count as lost. One step per framework.
 */
function* countUnreachable({ frameworks, registry }: MasterState): Generator<void, number> {
  let sum = 0
  for (const framework of frameworks.values()) {
    for (const { state, agent_id } of framework.unreachable.values()) {
      if (state === 'TASK_UNREACHABLE' && registry.unreachable.has(agent_id.value)) sum++
    }
    yield
  }
  return sum
}

/** Documents never change, so each size is determined once. */
const sizes = new WeakMap<AgentInfo, number>()

/** Size of the agents in the registry, which make up nearly all of it. One step per agent. */
function* registryBytes({ registry }: MasterState): Generator<void, number> {
  let sum = 0
  for (const info of registry.admitted.values()) {
    const size = sizes.get(info) ?? encode(info).length
    sizes.set(info, size)
    sum += size
    yield
  }
  return sum
}

/** Resources for which Mesos has gauges. */
const names = ['cpus', 'gpus', 'mem', 'disk'] as const

/** One step per list of resources. */
function* resourceGauges({ totals, frameworks }: Usage): Generator<void, Record<string, number>> {
  const all = new Amounts()
  const held = new Amounts()
  for (const [total, times] of totals) {
    all.add(total, times)
    yield
  }
  for (const { used } of frameworks.values()) {
    for (const [list, times] of used) {
      held.add(list, times)
      yield
    }
  }
  const gauges: Record<string, number> = {}
  for (const kind of ['', 'revocable_'] as const) {
    for (const name of names) {
      const amount = all.of(kind, name)
      const inUse = held.of(kind, name)
      gauges[`master/${name}_${kind}total`] = amount
      gauges[`master/${name}_${kind}used`] = inUse
      gauges[`master/${name}_${kind}percent`] = amount === 0 ? 0 : inUse / amount
    }
  }
  return gauges
}

/**
 * Sums of scalars, with revocable ones separate. A shared volume counts once, regardless of the
 * number of tasks.
 */
class Amounts {
  readonly #millis = new Map<string, number>()
  readonly #shared: Resource[] = []

  add(list: readonly Resource[], times: number): void {
    for (const resource of list) {
      if (resource.shared !== undefined) this.#addShared(resource)
      else this.#count(resource, times)
    }
  }

  of(kind: '' | 'revocable_', name: string): number {
    return (this.#millis.get(kind + name) ?? 0) / 1000
  }

  #addShared(resource: Resource): void {
    const unallocated = withoutAllocation(resource)
    if (this.#shared.some((known) => equalResources(known, unallocated))) return
    this.#shared.push(unallocated)
    this.#count(resource, 1)
  }

  #count(resource: Resource, times: number): void {
    const key = (isRevocable(resource) ? 'revocable_' : '') + resource.name
    this.#millis.set(key, (this.#millis.get(key) ?? 0) + quantityMillis(resource) * times)
  }
}

/** A gauge for each other master: 1 if its replica has answered in time, else 0. */
function replicaGauges(outcomes: ReadonlyMap<string, Outcome<unknown>>): Record<string, number> {
  return Object.fromEntries(
    [...outcomes].map(([node, { ok }]) => [`registrar/log/replicas/${node}/reachable`, Number(ok)]),
  )
}
