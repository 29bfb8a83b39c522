/**
 * The actor runtime as other programs import it, `meseta/runtime`: with everything that a node needs to reach
 * the world. Code that only declares actors imports `index.ts` and loads neither a broker client nor storage.
 */
export { Type } from 'typebox'
export {
  type PinoLogOptions,
  type SystemPorts,
  type SystemPortsOptions,
  systemClock,
  systemPorts,
} from '../adapters/index.ts'
export {
  type MemoryBroker,
  type MemoryBrokerOptions,
  memoryBroker,
} from '../adapters/memory/memory-broker.ts'
export { type NatsTransportOptions, natsTransport } from '../adapters/nats/nats.ts'
export * from './index.ts'
