/** Containers, in which the commands of tasks run. See isolator.ts and container.ts. */

export {
  addPasser,
  closedMode,
  closeVolume,
  hideContents,
  isPassable,
  type Passer,
  reopenVolume,
  setPassers,
  sharesGroup,
  unlistedMode,
  volumesBelowRoles,
} from './access.ts'
export type { ContainerConfig, TeamSettings } from './config.ts'
export { mappedPortProblem } from './confinement.ts'
export {
  type Container,
  type ContainerEvents,
  type ContainerTermination,
  destroy,
  launch,
  newContainer,
  recover,
  resize,
  signal,
  stop,
} from './container.ts'
export { runCheck } from './exec/check.ts'

export { probe } from './exec/probe.ts'
export {
  exitCodeOf,
  findInput,
  findSession,
  forgetSession,
  type InputChunk,
  openSession,
  readSession,
  type Session,
  type StdinPipe,
  wakeReader,
  withStreams,
  writeSession,
} from './exec/session.ts'
export {
  firewallChildren,
  firewallOptions,
  removeFirewallRules,
  trustedNetworks,
  withFirewall,
} from './firewall/index.ts'
export { makeInSandbox } from './folders.ts'
export { detectHostSupport } from './host/detect.ts'
export { featureDocuments } from './host/features.ts'
export { keepSharedMemoryAtLogouts } from './host/logouts.ts'
export { hasOwnNetwork } from './host/networks.ts'
export { processesOf } from './host/processes.ts'
export { type HostSupport, sharingNetwork } from './host/support.ts'
export { newestImage } from './image-inspection.ts'
export { replaceSecretFile } from './isolators/secrets.ts'
export { sandboxPath } from './launchers/oci-mounts.ts'
export { type ContainerOptions, containerOptions } from './options.ts'
export { type ContainerPaths, type VolumeLocation, volumeLocation } from './paths.ts'
export { containerProblem, containerUsage } from './pipeline.ts'

export { progressOf } from './progress.ts'
export { type ExitStatus, signalContainer } from './record.ts'
export { makeSharedNetwork, networkOwner, sharedNetworkProblem } from './shared-network.ts'
export type { Program } from './spawn.ts'
export { type RunsAs, requireUser, runsAs, teamConfigOf, type UserRequest } from './user.ts'
export { warnOnce } from './warning.ts'
