/** Derives Marathon's deployment of a service from its state. */
import type { ServiceState } from '../../../protocol/work.ts'

/** The current deployment, if there is one. It keeps its id as long as the version is the same. */
export function deploymentOf({ name, version }: Pick<ServiceState, 'name' | 'version'>): string {
  return `${name}.${version}`
}

export function isDeploying({ state }: ServiceState): boolean {
  return state !== 'running' && state !== 'stopped'
}
