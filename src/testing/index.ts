/** Tests actors without a broker or real time, with faults on demand. Guide: docs/develop/runtime.md. */

export type { MemoryPorts, VirtualClock } from '../adapters/index.ts'
export {
  type MemoryBroker,
  type MemoryBrokerOptions,
  memoryBroker,
} from '../adapters/memory/memory-broker.ts'
export type { TestFailure, TestRun, TestScheduler } from './scheduler.ts'
export { type Probe, type World, type WorldNodeOptions, type WorldOptions, world } from './world.ts'
