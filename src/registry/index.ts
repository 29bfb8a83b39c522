/**
 * The model of the registry: its contents, and a pure function for each operation. The registrar
 * runs the function to decide and to write. When the write is answered, the master runs it again on
 * its own contents. So each decision is implemented once, and the master's view always matches the
 * durable contents.
 */
import type { RegistryOperation } from '../../protocol/master/registrar.ts'
import { agents } from './agents.ts'
import { type Contents, commit } from './contents.ts'
import { changesOf, type Decision } from './decision.ts'
import { machines } from './machines.ts'
import { roles } from './roles.ts'
import { schedulers } from './schedulers.ts'
import { teams } from './teams.ts'

export {
  type Change,
  type Contents,
  commit,
  emptyContents,
  fromRegistry,
  hasPolicy,
  isMember,
  type Kind,
  policyOf,
  put,
  remove,
  toRegistry,
} from './contents.ts'
export { changesOf, type Decision } from './decision.ts'
export { occupiedBy, restore } from './restore.ts'
export { newTeam, teamsInAcls } from './teams.ts'

const decisions = { ...agents, ...machines, ...roles, ...schedulers, ...teams }

/** The effect that an operation would have on the contents. */
export function decide(contents: Contents, operation: RegistryOperation): Decision {
  // The table has a matching function for each type, but TypeScript cannot infer that.
  const decision = decisions[operation.type] as (
    contents: Contents,
    operation: RegistryOperation,
  ) => Decision
  return decision(contents, operation)
}

/** Decides on an operation, and applies it to the contents. */
export function apply(contents: Contents, operation: RegistryOperation): Decision {
  const decision = decide(contents, operation)
  commit(contents, changesOf(decision))
  return decision
}
