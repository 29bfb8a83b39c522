/** Everything on the wire: messages, documents, subjects, codec, errors. */
export * from './codec.ts'
export * from './errors.ts'
export * as events from './events.ts'
export * as executor from './executor.ts'
export * from './family.ts'
export * from './json.ts'
export * from './message.ts'
export * from './node.ts'
export * as operator from './operator/index.ts'
export * from './result.ts'
export * as scheduler from './scheduler.ts'
export * from './schema.ts'
export * from './splice.ts'
export type { StandardSchema } from './standard-schema.ts'
export {
  CommitVariables,
  ExpungeVariable,
  FetchVariable,
  FetchVariables,
  ListVariables,
  SnapshotVariables,
  StoreVariable,
  type Variable,
} from './state.ts'
export * from './subjects.ts'
export * from './v1/index.ts'
