/** Tests actors without a broker or real time, with faults on demand. Guide: docs/develop/runtime.md. */

export {
  type MemoryPorts,
  type MemoryPortsOptions,
  memoryPorts,
  type Seed,
  type VirtualClock,
  virtualClock,
} from '../adapters/index.ts'
export type { Fault, Passing, PassingFilter } from '../adapters/memory/faults.ts'
export {
  type Denial,
  type MemoryBroker,
  type MemoryBrokerOptions,
  type MemoryBrokerStats,
  memoryBroker,
} from '../adapters/memory/memory-broker.ts'
export type { LogLine } from '../adapters/memory/memory-log.ts'
export { subjectMatches } from '../adapters/memory/subject-tree.ts'
export {
  type Probe,
  type Received,
  type World,
  type WorldNodeOptions,
  type WorldOptions,
  world,
} from './world.ts'
