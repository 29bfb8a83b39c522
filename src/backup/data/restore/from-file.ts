/** Restores the parts of a backup file into a real cluster. */
import { systemClock } from '../../../adapters/system/system-clock.ts'
import type { Part } from '../../file.ts'
import type { Cluster } from '../../parts.ts'
import type { SavedData, Subject } from '../part.ts'
import type { Rename } from '../storage.ts'
import { contentsOf } from './contents.ts'
import { type DataRestore, restoreData } from './index.ts'

export interface FileRestore
  extends Pick<Cluster, 'client' | 'terminal'>,
    Pick<Subject, 'options' | 'signal'>,
    Pick<DataRestore, 'force' | 'areNamed' | 'loadAfterMs' | 'savedMs' | 'onReturned'> {
  /** Of the backup file. */
  readonly descriptor: number
  /** Another service gets the data. */
  readonly into?: { readonly service: string; readonly rename: Rename; readonly isNew: boolean }
}

/** Resolves with the parts that are not restored. */
export async function restoreParts(parts: readonly Part[], restore: FileRestore): Promise<Part[]> {
  const { terminal, into } = restore
  const steps = parts.map(({ name, content }) => {
    const saved = content as SavedData
    const service = into?.service ?? saved.service
    const contents = contentsOf(saved, { ...restore, service, rename: into?.rename })
    return { name, saved, service, index: saved.index, contents }
  })
  const ports = { clock: systemClock, out: terminal.out, note: terminal.note }
  const failed = await restoreData(steps, { ...restore, ...ports, isNew: into?.isNew ?? false })
  return parts.filter(({ name }) => failed.includes(name))
}
