/** Watches messages between masters and their allocators for the rules about refusals. */
import type { AllocatorState } from '../../actors/allocator/state.ts'
import type {
  AddAgents,
  Allocation,
  FrameworkOptions,
  RecoverResources,
  RequestResources,
  Share,
  SuppressOffers,
  UpdateUnavailability,
} from '../../protocol/allocator/index.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import type { SimulatedHost } from './host.ts'
import type { Watcher } from './message-log.ts'
import { Refusals } from './refusal-rules.ts'
import { Wishes } from './request-rules.ts'
import { stateOf } from './views.ts'

/** Room that a preemption has made is offered whatever the filters. */
function isPreemptedRoom(host: SimulatedHost, { agent_id, framework_id }: Share): boolean {
  const { agents, preemption } = stateOf<AllocatorState>(host, 'allocator')?.cluster ?? {}
  const roomOffers = preemption?.roomOffers.get(agents!.get(agent_id)!) ?? []
  return roomOffers.some(({ demand }) => demand.client.framework.id === framework_id)
}

export function allocationWatchers(): Array<[string, Watcher]> {
  const known = new Map<SimulatedHost, Refusals>()
  const of = (host: SimulatedHost): Refusals => {
    const refusals = known.get(host) ?? new Refusals()
    known.set(host, refusals)
    return refusals
  }
  const wished = new Map<SimulatedHost, Wishes>()
  const wishes = (host: SimulatedHost): Wishes => {
    const all = wished.get(host) ?? new Wishes()
    wished.set(host, all)
    return all
  }
  const framework: Watcher = (host, { body }) => {
    const { framework_id } = body as { readonly framework_id: string }
    of(host).revived(framework_id)
  }
  const options: Watcher = (host, { body }) => {
    const { framework: each } = body as { readonly framework: FrameworkOptions }
    const { framework_id, suppressed_roles } = each
    of(host).revived(framework_id)
    if (suppressed_roles.length === 0) return
    of(host).suppressed(framework_id, suppressed_roles, host.clock.monotonic())
  }
  const agent: Watcher = (host, { body }) => {
    of(host).changed((body as { readonly agent_id: string }).agent_id)
  }
  const agents: Watcher = (host, { body }) => {
    const all = body as Payload<typeof AddAgents> | Payload<typeof UpdateUnavailability>
    for (const { agent_id } of all.agents) of(host).changed(agent_id)
  }
  return [
    [
      'ADD_FRAMEWORK',
      (host, message) => {
        options(host, message)
        const { framework } = message.body as { readonly framework: FrameworkOptions }
        wishes(host).added(framework.framework_id)
      },
    ],
    ['UPDATE_FRAMEWORK_OPTIONS', options],
    ['REMOVE_FRAMEWORK', framework],
    ['DEACTIVATE_FRAMEWORK', framework],
    ['REVIVE_OFFERS', framework],
    [
      'REQUEST_RESOURCES',
      (host, { body }) => {
        const { framework_id, requests, dry_run } = body as Payload<typeof RequestResources>
        if (dry_run) return
        // A new kind of task makes its refusals void.
        of(host).revived(framework_id)
        wishes(host).requested(framework_id, requests, host.clock.monotonic())
      },
    ],
    ['ADD_AGENTS', agents],
    ['UPDATE_UNAVAILABILITY', agents],
    ['UPDATE_AGENT', agent],
    ['REMOVE_AGENT', agent],
    [
      'SUPPRESS_OFFERS',
      (host, { body }) => {
        const { framework_id, roles } = body as Payload<typeof SuppressOffers>
        of(host).suppressed(framework_id, roles, host.clock.monotonic())
      },
    ],
    [
      'RECOVER_RESOURCES',
      (host, { body }) => {
        const { shares, refuse_seconds = 0 } = body as Payload<typeof RecoverResources>
        if (refuse_seconds <= 0) return
        const nowMs = host.clock.monotonic()
        for (const share of shares) of(host).refused(share, refuse_seconds * 1000, nowMs)
      },
    ],
    [
      'ALLOCATION',
      (host, { body }) => {
        const nowMs = host.clock.monotonic()
        for (const share of (body as Payload<typeof Allocation>).shares) {
          if (!isPreemptedRoom(host, share)) of(host).allocated(share, nowMs)
          wishes(host).allocated(share, nowMs)
        }
      },
    ],
  ]
}
