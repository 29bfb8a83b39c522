/** What other programs import as `meseta/log`. `index.ts` has more, for other components. */
export { type LogOptions, log } from './index.ts'
