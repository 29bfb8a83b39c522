/** The actor runtime, a separate library. Its contract: docs/reference/runtime.md. */
export { child, type Handlers, type Hooks, table } from './actor/behaviour.ts'
export type {
  AskOptions,
  Behaviour,
  ChildSpec,
  Context,
  RawPublish,
  RawSubscribe,
  ReplyTo,
  RequestContext,
} from './actor/context.ts'
export type { AskError, Outcome } from './actor/envelope.ts'
export {
  type DownNotice,
  describe,
  type ExitNotice,
  type ExitReason,
  isOrderly,
} from './actor/exit.ts'
export { deepFreeze, frozenCopy } from './actor/freeze.ts'
export { Ring } from './actor/ring.ts'
export { inSlices } from './actor/slices.ts'
export {
  type StatechartInput,
  type StatechartOptions,
  statechart,
} from './actor/statechart.ts'
export {
  StartChild,
  StopChild,
  type Strategy,
  type SupervisorOptions,
  supervisor,
} from './actor/supervisor.ts'
export { type Actors, actorsOf } from './asking.ts'
export { CallError } from './call-error.ts'
export { ownCgroups } from './cgroup-folders.ts'
export { GroupChanged, joinGroup, watchGroup } from './groups/group.ts'
export { singleton } from './groups/singleton.ts'
export { type HostContext, type NodeModule, nodeModule } from './module.ts'
export { Node, type NodeOptions, startNode } from './node.ts'
export { isPid, isToken, nameOf, type ParsedPid, type Pid, parsePid, pid } from './pid.ts'
export * from './ports.ts'
export {
  type Identity,
  parseExit,
  parseGroup,
  parseIdentity,
  parseUsage,
  suffixes as recordSuffixes,
} from './process-record.ts'
export { rlimitNames } from './rlimits.ts'
