/** What the signed-in user may do. The gateway tells it before it sends the first page. */
import type { PageAction } from './view-models/index.ts'

let denied: readonly PageAction[] = []

export function setDenied(actions: readonly PageAction[]): void {
  denied = actions
}

export function may(action: PageAction): boolean {
  return !denied.includes(action)
}
