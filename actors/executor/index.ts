/** Executors: the actors that own containers. See command.ts, custom.ts and group.ts. */
export {
  type ContainerPaths,
  hasOwnNetwork,
  networkOwner,
  type Program,
  runsAs,
  sharingNetwork,
  signalContainer,
} from '../containers/index.ts'
export { commandExecutor, programOf } from './command.ts'
export type { CommandArgs } from './command-state.ts'
export { customExecutor } from './custom.ts'
export type { CustomArgs } from './custom-state.ts'
export { argvOf, commandVariables, type ExecutorContext, executorVariables } from './environment.ts'
export { type FormerTask, groupExecutor } from './group.ts'
export { destroy, nestedPaths } from './group-sandboxes.ts'
