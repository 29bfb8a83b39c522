/** Access control by Mesos' ACL documents. See rules.ts and access.ts. */
export {
  type Access,
  type Asked,
  type Asker,
  actionsOfJobs,
  denied,
  inTeamOf,
  type May,
  mayDo,
  mayOf,
  type Permission,
  permissionsForMetrics,
  permissionsToReserve,
  readAccess,
  refusalOf,
  refusalOfLogin,
  seesFramework,
} from './access.ts'
export { type Action, actions } from './actions.ts'
export { seenAgent, seenInfo } from './agents.ts'
export {
  type Classification,
  type Denial,
  type Excess,
  excessesIn,
  free,
  type Grant,
  needs,
  type Scope,
} from './classification.ts'
export { isPublicMount, permissionForHostPath, permissionsForContainer } from './host-paths.ts'
export { aclsTimeoutMs, MasterAcls } from './master.ts'
export {
  type AclDocument,
  aclsAnnotation,
  aclsAnnotations,
  aclsOfPolicy,
  defaultTeamOf,
  digestOfAcls,
  noPolicy,
} from './policy.ts'
export { type Acls, decide, noAcls, parseAcls } from './rules.ts'
export { containerFields } from './team-fields.ts'
export { lackOf, optionChecks, PRIVILEGED, withAdvice } from './team-options.ts'
export {
  allocatedRole,
  isRoleOfTeam,
  isWithin,
  relaxing,
  rolesOfFramework,
  teamOfRole,
  teamProblem,
} from './teams.ts'
