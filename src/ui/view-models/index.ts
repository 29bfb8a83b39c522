/**
 * The content of the pages: documents that the gateway creates and the browser draws. Times are
 * milliseconds since the Unix epoch, memory and disk are in MB. An absent field is unknown.
 */
export * from './agents.ts'
export * from './allocation.ts'
export * from './entities.ts'
export * from './entity-search.ts'
export * from './internals.ts'
export * from './overview.ts'
export * from './page-parts.ts'
export * from './queue.ts'
export * from './service-history.ts'
export * from './shares.ts'
export * from './tasks.ts'
export * from './updates.ts'
export * from './workloads.ts'
