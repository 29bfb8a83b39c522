/** Jobs as they are stored. */
import type { StoredRecord } from '../store.ts'
import type { Job } from './reconciler.ts'

export function jobFrom({ document }: StoredRecord): Job {
  return document as Job
}
