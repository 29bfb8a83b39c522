/** Downloads the files of a task into its sandbox, in a separate process. */
export { type FetchJob, fetcherCommand } from './job.ts'
export { progressIn, reportProgress } from './progress.ts'
export { type Source, sourceOf, withoutQuery } from './source.ts'
