/**
 * The allocator decides which framework is offered which resources. Its messages are in
 * protocol/allocator/index.ts, and README.md has its vocabulary. This file is all that other components
 * may import: the child spec, and the times that the master needs to lend offers.
 */
import type { ChildSpec, Pid } from '../../src/runtime/index.ts'
import { allocatorBehaviour } from './actor.ts'
import { type AllocationOptions, recoveryOf, settingsOf } from './options.ts'
import type { AllocatorArgs } from './state.ts'

export type { AllocationOptions } from './options.ts'
export { loadPolicy } from './shares/policies.ts'
export {
  ACQUIRE_MS,
  BACKLOG_MS_MAX,
  CHECK_MS,
  EXCLUSIVE_MS,
  NOMINATION_TIMEOUT_MS,
  PATIENCE_FACTOR,
  PATIENCE_MS_MAX,
} from './tuning.ts'

export interface AllocatorOptions extends AllocationOptions {
  /** Receives the allocations. Default: the actor `master` of the same node. */
  readonly master?: Pid
}

/**
 * The actor `allocator`, which its supervisor always restarts. The allocator persists nothing, so
 * its master must be restarted with it, or send all agents and frameworks again.
 *
 * @throws Error naming the invalid option
 */
export function allocator(options: AllocatorOptions = {}): ChildSpec<AllocatorArgs> {
  return {
    id: 'allocator',
    behaviour: allocatorBehaviour,
    args: {
      settings: settingsOf(options),
      recovery: recoveryOf(options),
      master: options.master,
    },
    restart: 'permanent',
    shutdownMs: 1000,
  }
}
