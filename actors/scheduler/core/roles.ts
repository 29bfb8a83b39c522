/**
 * The roles of the framework. Each service or job runs on resources of its own role, so the masters
 * apply the quota and the weight of that role, and the agents give it the secrets of that role.
 */

import { UpdateFrameworkCall } from '../../../protocol/scheduler/index.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import type { Driver } from '../../../src/framework/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import { ask } from './requests.ts'

/** The roles in which the tasks of one namespace run. */
export interface WorkloadRoles {
  readonly main: string
  /** Storage must be reserved, which the role * does not allow. */
  readonly storage: string
}

/** @param name the full name of a service, a job or a run */
export function rolesOfName(defaults: WorkloadRoles, name: string): WorkloadRoles {
  const role = roleOfName(name)
  return role === undefined ? defaults : { main: role, storage: role }
}

/** The role whose resources a task of this service, job or run needs. */
export function roleOfTask(defaults: WorkloadRoles, name: string, template: Template): string {
  const { main, storage } = rolesOfName(defaults, name)
  return usesStorage(template) ? storage : main
}

export function topRoleOf(role: string): string {
  const end = role.indexOf('/')
  return end < 0 ? role : role.slice(0, end)
}

interface Work {
  /** The full names of all services and jobs. */
  names(): readonly string[]
  onAdded(): void
}

const AGAIN_MS = 5000

/**
 * The default roles, and those that the framework has subscribed to. It adds one role at a time,
 * because the masters refuse a whole subscription if their rules deny one of its roles. The masters
 * also limit the number of roles, so it then leaves those that have no services and jobs any more.
 */
export class FrameworkRoles implements WorkloadRoles {
  readonly main: string
  readonly storage: string
  /** Why the masters refuse a role. */
  readonly refusals = new Map<string, string>()
  readonly #framework: FrameworkInfo & { readonly roles: string[] }
  readonly #driver: Driver
  readonly #cx: Context
  readonly #work: Work
  /** In the order in which they are tried. */
  readonly #missing = new Set<string>()
  /** To be tried again later. */
  readonly #paused = new Set<string>()
  #isAsking = false

  /** @param framework gets the new roles, for later subscriptions */
  constructor(
    { main, storage }: WorkloadRoles,
    framework: FrameworkInfo & { readonly roles: string[] },
    driver: Driver,
    cx: Context,
    work: Work,
  ) {
    this.main = main
    this.storage = storage
    this.#framework = framework
    this.#driver = driver
    this.#cx = cx
    this.#work = work
  }

  get subscribed(): readonly string[] {
    return this.#framework.roles
  }

  has(role: string): boolean {
    return this.#framework.roles.includes(role)
  }

  add(role: string): void {
    if (this.#missing.has(role) || this.#paused.has(role) || this.has(role)) return
    this.#missing.add(role)
    this.subscribeToNext()
  }

  /** Also call this after each subscription. */
  subscribeToNext(): void {
    const stream_id = this.#driver.streamId
    if (this.#missing.size === 0 || stream_id === undefined || this.#isAsking) return
    const used = new Set([this.main, this.storage, ...this.#work.names().map(roleOfName)])
    for (const each of this.#missing) if (!used.has(each)) this.#missing.delete(each)
    const [role] = this.#missing
    if (role === undefined) return
    const { roles } = this.#framework
    // At once, so that work that comes meanwhile adds its role again.
    roles.splice(0, roles.length, ...roles.filter((each) => used.has(each)))
    const cx = this.#cx
    const { frameworkId } = this.#driver
    const framework_info = { ...this.#framework, roles: [...roles, role] }
    const call = {
      framework_id: { value: frameworkId },
      update_framework: { framework_info },
      stream_id,
    }
    this.#isAsking = true
    const subject = subjects(cx.cluster).frameworkCall(frameworkId)
    ask(cx, { subject }, UpdateFrameworkCall, call, (reply) => {
      this.#isAsking = false
      this.#missing.delete(role)
      if (reply?.ok === false) this.refusals.set(role, reply.error.message)
      if (reply?.ok && stream_id === this.#driver.streamId) {
        this.refusals.delete(role)
        this.#framework.roles.push(role)
        this.#work.onAdded()
      } else {
        this.#paused.add(role)
        cx.after(`role ${role}`, AGAIN_MS, () => {
          this.#paused.delete(role)
          this.add(role)
        })
      }
      this.subscribeToNext()
    })
  }
}
