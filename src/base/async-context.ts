/** Keeps work that serves many callers out of the `AsyncLocalStorage` of the one that has set it off. */
import { AsyncResource } from 'node:async_hooks'

const empty = new AsyncResource('Meseta')
// A resource keeps the stores that were current at its creation, and a server may first import this
// module during a request. Node has no call that leaves all stores.
for (const key of Object.getOwnPropertySymbols(empty))
  if (key.description === 'context_frame') Reflect.set(empty, key, undefined)

/** Runs a function in which every `AsyncLocalStorage` is empty. What the function enters ends with it. */
export function withoutAsyncContext<T>(run: () => T): T {
  return empty.runInAsyncScope(run)
}
