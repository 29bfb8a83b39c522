/** Turns what the function of `fromJob` has returned into a document, and the files that it needs. */
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { CHUNK_BYTES, SendFile } from '../../../protocol/work/files.ts'
import { CallError } from '../../../src/runtime/index.ts'
import { type JobInput, type ReadJob, readJobInput } from '../../../src/workloads/job-input.ts'
import type { JobDocument } from '../../../src/workloads/spec.ts'
import type { Scheduler } from './scheduler.ts'

/** The scheduler adds a suffix of 13 characters, and a name has at most 64. */
const NAME_LENGTH_MAX = 51

interface File {
  readonly sha256: string
  readonly data: Uint8Array
}

export interface Prepared {
  readonly name: string
  readonly document: JobDocument
  readonly files: readonly File[]
}

/** `import-fit` for the logic `fit` of the type `import`. Characters that a name cannot have become `-`. */
export function defaultName({ entity }: EntityAddress, logic: string): string {
  const name = `${entity}-${logic}`.replaceAll(/[^\w]+/g, '-').slice(0, NAME_LENGTH_MAX)
  return name.replaceAll(/^[-_]+|[-_]+$/g, '') || 'job'
}

/**
 * @param pace runs the packing of local files, which blocks the node for some milliseconds
 * @throws CallError INVALID_MESSAGE if a field is wrong, or a local file cannot be read
 */
export async function prepare(
  job: JobInput,
  fallbackName: string,
  pace: <T>(pack: () => Promise<T>) => Promise<T>,
): Promise<Prepared> {
  if (job instanceof Promise) {
    job.catch(() => {})
    throw invalid('the function of fromJob cannot be async: invoke a promise in the state before')
  }
  const read = readJobInput(job)
  if (!read.ok) throw invalid(read.error)
  const { name = fallbackName, document, list } = read.value
  if (!hasLocalPaths(read.value)) return { name, document, files: list ? [list] : [] }
  // This code bundles modules and runs tar, so only a node that needs it loads it.
  const { packJob } = await import('../../../src/submit/pack-job.ts')
  try {
    return { name, ...(await pace(() => packJob(name, read.value, true))) }
  } catch (error) {
    throw invalid((error as Error).message)
  }
}

/** Sends what the scheduler does not have of the files. */
export async function sendFiles(
  scheduler: Scheduler,
  name: string,
  files: readonly File[],
): Promise<void> {
  for (const { sha256, data } of files)
    for (let offset = 0; offset < data.length;) {
      const chunk = data.subarray(offset, offset + CHUNK_BYTES)
      const send_file = { name, sha256, size: data.length, offset, data: chunk }
      offset = (await scheduler.once(SendFile, { send_file })).send_file.received
    }
}

function hasLocalPaths({ send, document }: ReadJob): boolean {
  const parts = [...Object.values(document.init ?? {}), ...Object.values(document.sidecar ?? {})]
  const files = [document, ...parts].flatMap((task) => Object.values(task.files ?? {}))
  const hasSource = files.some((file) => typeof file === 'string' || file.source !== undefined)
  return send.length > 0 || hasSource || document.module !== undefined
}

function invalid(problem: string): CallError {
  const advice =
    'Correct the function of fromJob. docs/develop/entity-jobs.md describes its fields.'
  return new CallError('INVALID_MESSAGE', problem, advice)
}
