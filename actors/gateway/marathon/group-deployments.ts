/**
 * Deployments that change several services at once. The scheduler does not know them: each lasts
 * as long as that of any of its services.
 */
import { LRUCache } from 'lru-cache'
import type { ServiceState } from '../../../protocol/work.ts'
import { deploymentOf, isDeploying } from './deployment-state.ts'

/** The oldest are forgotten first. */
const deploymentsMax = 1000
const rolesMax = 100

export interface GroupDeployment {
  readonly id: string
  readonly version: string
  readonly apps: readonly string[]
  /** The deployments of its services. */
  readonly parts: ReadonlySet<string>
}

export class GroupDeployments {
  #all: GroupDeployment[] = []
  readonly #byRole = new LRUCache<string, GroupDeployments>({
    max: rolesMax,
    memoMethod: () => new GroupDeployments(),
  })

  /** Those of requests with `?role=`. They would look finished in another role. */
  ofRole(role: string): GroupDeployments {
    return this.#byRole.memo(role)
  }

  add(deployment: GroupDeployment): void {
    this.#all = [...this.#all, deployment].slice(-deploymentsMax)
  }

  /** Those that have not ended. */
  current(services: readonly ServiceState[]): readonly GroupDeployment[] {
    const inProgress = new Set(services.filter(isDeploying).map(deploymentOf))
    this.#all = this.#all.filter(({ parts }) => [...parts].some((part) => inProgress.has(part)))
    return this.#all
  }
}
