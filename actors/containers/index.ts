/** Containers, in which the commands of tasks run. See step.ts and container.ts. */

export {
  type Container,
  type ContainerEvents,
  destroy,
  type Ending,
  launch,
  newContainer,
  recover,
  resize,
  signal,
} from './container.ts'
export { runCheck } from './exec/check.ts'
export { companion } from './exec/nested-process.ts'
export { probe } from './exec/probe.ts'
export {
  exitCodeOf,
  findInput,
  findSession,
  forgetSession,
  type Inlet,
  openSession,
  type Piece,
  readSession,
  type Session,
  wake,
  withStreams,
  writeSession,
} from './exec/session.ts'
export { makeInside } from './folders.ts'
export { featureDocuments } from './host/features.ts'
export { hasOwnNetwork } from './host/networks.ts'
export { findMeans, type Means, sharingNetwork } from './host/support.ts'
export type { Wants } from './isolator.ts'
export { replaceSecretFile } from './isolators/secrets.ts'
export { sandboxPath } from './launchers/oci-config.ts'
export { containerOptions, type MeansOptions } from './options.ts'
export { problemOf, usageOf } from './pipeline.ts'
export { forgetProgram } from './programs.ts'
export { progressOf } from './progress.ts'
export type { ExitStatus } from './record.ts'
export type { Program, Run } from './run.ts'
export { makeSharedNetwork, networkOwner, sharedNetworkProblem } from './shared-network.ts'
export { signalContainer } from './signal.ts'
export { runsAs } from './user.ts'
