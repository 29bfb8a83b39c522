/** Reads the local files of a job that a program submits. */
import type { ReadJob } from '../workloads/job-input.ts'
import { withSourcesFrom } from '../workloads/sources.ts'
import type { JobDocument } from '../workloads/spec.ts'
import { packFiles } from './local-files.ts'
import { archiveOf, type FileToSend, withArchive } from './sending.ts'

export interface PackedJob {
  /** It has the addresses of the files. */
  readonly document: JobDocument
  readonly files: readonly FileToSend[]
}

/**
 * Paths are relative to the current directory.
 * @param isReproducible for a submission with a key, whose repetition must not differ by the times of its files
 * @throws CommandError USAGE if a file cannot be sent
 */
export async function packJob(
  name: string,
  { document, list, send }: ReadJob,
  isReproducible: boolean,
): Promise<PackedJob> {
  const archive =
    send.length > 0 ? archiveOf(send, '', { isReproducible, option: 'send' }) : undefined
  const job = { [name]: withArchive(document, archive) }
  const packed = await packFiles(withSourcesFrom({ job }, process.cwd()))
  const files = [archive, list, ...packed.files.map(([, file]) => file)]
  return {
    document: packed.documents.job[name] as JobDocument,
    files: files.filter((file) => file !== undefined),
  }
}
