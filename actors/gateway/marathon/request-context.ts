/** The parts of a request that a route gets. */
import type { Query } from '../http/query.ts'
import type { Dependencies } from './dependencies.ts'

export interface RequestContext {
  readonly deps: Dependencies
  readonly query: Query
  /** Parameters in the path. The first is the app's id, including its slash. */
  readonly parts: readonly string[]
  /** The body as JSON. Rejects with Refused. */
  body(): Promise<unknown>
}
