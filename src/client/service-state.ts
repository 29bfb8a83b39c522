import type { ServiceState } from '../../protocol/work/index.ts'

/** The state of a service for people. Programs rely on the values of `state`, so that has no `failing`. */
export function shownState({ state, keeps_failing }: ServiceState): string {
  return state === 'starting' && keeps_failing === true ? 'failing' : state
}
