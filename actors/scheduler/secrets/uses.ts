/** Which services and jobs use a secret. */
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { tasksOf, type WithParts } from '../../../src/workloads/parts.ts'
import type { TaskDocument } from '../../../src/workloads/spec.ts'
import { routesOf } from '../../../src/workloads/traffic.ts'
import type { Workload } from '../core/workload.ts'
import type { Job } from '../jobs/job.ts'
import { type Service, versionOf } from '../services/service.ts'
import type { SchedulerState } from '../state.ts'

/** Each evaluation asks for every document. */
const knownSecrets = new WeakMap<object, readonly string[]>()

/** The names of the secrets that the tasks of a document get, without their role. */
export function secretsIn(document: TaskDocument & WithParts): readonly string[] {
  const names = knownSecrets.get(document) ?? [
    ...new Set(tasksOf(document).flatMap(({ secrets }) => Object.values(secrets ?? {}))),
  ]
  knownSecrets.set(document, names)
  return names
}

/** The full name of a secret that a service, a job or a run names. */
export function secretOf(workload: string, secret: string): string {
  return qualifyName(secret, roleOfName(workload))
}

/** The versions whose instances run, or may be launched without a further request. */
export function activeVersions({ target, update, members }: Service): number[] {
  return [...new Set([target, update?.from ?? target, ...members.map(({ version }) => version)])]
}

export function versionUses(service: Service, version: number, secret: string): boolean {
  const template = versionOf(service, version)?.template
  return (
    template !== undefined &&
    secretsIn(template).some((each) => secretOf(service.name, each) === secret)
  )
}

/** By the full name of a secret, whether it is set or not. */
export function usersOfSecrets({ workloads }: SchedulerState): Map<string, Workload[]> {
  const users = new Map<string, Workload[]>()
  for (const workload of workloads.values()) {
    const { document } = workload
    const names =
      'runs' in document ? namesInJob(document as Job) : namesInService(document as Service)
    for (const name of new Set(names.map((each) => secretOf(document.name, each))))
      users.set(name, [...(users.get(name) ?? []), workload])
  }
  return users
}

function namesInService(service: Service): string[] {
  const templates = activeVersions(service).flatMap(
    (each) => versionOf(service, each)?.template ?? [],
  )
  const certificates = routesOf(service.document).flatMap(({ tls }) => tls ?? [])
  return [...templates.flatMap(secretsIn), ...certificates]
}

function namesInJob({ document, runs }: Job): string[] {
  const open = runs.filter(({ state }) => state !== 'finished').map((run) => run.document)
  return [...new Set([document, ...open])].flatMap(secretsIn)
}
