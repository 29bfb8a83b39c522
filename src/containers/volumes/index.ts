/** What the agent needs to copy the contents of volumes. */
export {
  completePath,
  treePath,
  type VolumesAnswer,
  type VolumesRequest,
  volumesProgram,
} from './job.ts'
export type { Owners } from './owners.ts'
export { type SentFilesJob, sentFilesCommand } from './sent-files-job.ts'
