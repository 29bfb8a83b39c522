/** Whose usage a task is. */
import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { ownerLabel, USAGE_NAME_MAX, workloadLabel } from '../../../protocol/master/usage.ts'
import type { FrameworkInfo, Resource, TaskInfo } from '../../../protocol/v1/index.ts'
import type { Account } from '../../../src/usage/rows.ts'
import type { Holder } from './state.ts'

type Work = Pick<TaskInfo, 'resources' | 'labels' | 'command'>

export function accountOf(framework: FrameworkInfo, { resources, labels, command }: Work): Account {
  const { principal, name, roles } = framework
  const user = command?.user || framework.user || 'root'
  const role = resources?.[0]?.allocation_info?.role ?? roles?.[0] ?? framework.role ?? '*'
  // The scheduler has no principal. A framework with one must not charge somebody else.
  const label = (wanted: string) => (principal ? undefined : valueIn(labels, wanted))
  const [, kind, job] = /^(job|service)\/(?:.*\/)?([^/]+)$/.exec(label(workloadLabel) ?? '') ?? []
  // The login of a task names no person. It is confined to a role, so it cannot charge another team.
  const login = taskOfPrincipal(principal) ? valueIn(framework.labels, ownerLabel) : principal
  return {
    role: cut(role),
    owner: cut(label(ownerLabel) || login || user),
    user: cut(user),
    kind: kind === 'job' || kind === 'service' ? kind : 'framework',
    job: cut(job ?? (name || framework.id?.value || 'unnamed')),
  }
}

function valueIn(labels: Work['labels'], wanted: string): string | undefined {
  return labels?.labels?.find(({ key }) => key === wanted)?.value
}

function cut(name: string): string {
  if (name.length <= USAGE_NAME_MAX) return name
  return `${name.slice(0, USAGE_NAME_MAX - 3).replace(/[\ud800-\udbff]$/, '')}...`
}

export function heldIn(resources: readonly Resource[] = []): Holder['held'] {
  const sum = (wanted: string) =>
    resources.reduce(
      (all, { name, scalar }) => all + (name === wanted ? (scalar?.value ?? 0) : 0),
      0,
    )
  return { cpus: sum('cpus'), mem: sum('mem'), gpus: sum('gpus') }
}
