/** What other programs import as `meseta/state`. `index.ts` has more, for other components. */
export {
  default,
  type ReplicatedStateOptions,
  replicatedState,
  reportProblems,
  type StateOptions,
  state,
} from './index.ts'
