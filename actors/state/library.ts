/** What other programs import as `meseta/state`. `index.ts` has more, for other components. */
export { type ReplicatedStateOptions, replicatedState, type StateOptions, state } from './index.ts'
