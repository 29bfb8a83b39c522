/** Restores the parts of a backup file into a real cluster. */
import { systemClock } from '../../../adapters/system/system-clock.ts'
import type { CommandError } from '../../../base/command-error.ts'
import type { Part } from '../../file.ts'
import type { Cluster } from '../../parts.ts'
import { type SavedData, type Subject, storageOfSubject } from '../part.ts'
import type { Rename } from '../storage.ts'
import { contentsOf } from './contents.ts'
import { type DataRestore, restoreData } from './index.ts'
import { restoreNamedStorage } from './named-storage.ts'

export interface FileRestore
  extends Pick<Cluster, 'client' | 'terminal'>,
    Pick<Subject, 'options' | 'signal'>,
    Pick<
      DataRestore,
      'force' | 'areNamed' | 'loadAfterMs' | 'savedMs' | 'onReturned' | 'unchosen'
    > {
  /** Of the backup file. */
  readonly descriptor: number
  /** Another service gets the data. */
  readonly into?: { readonly service: string; readonly rename: Rename; readonly isNew: boolean }
}

/** Resolves with the parts that are not restored. */
export async function restoreParts(parts: readonly Part[], restore: FileRestore): Promise<Part[]> {
  const { terminal, into } = restore
  const ports = { clock: systemClock, out: terminal.out, note: terminal.note }
  const whole = { ...restore, ...ports, isNew: into?.isNew ?? false }
  const all = parts.map(({ name, content }) => ({ name, saved: content as SavedData }))
  const named = all.filter(({ saved }) => storageOfSubject(saved.service) !== undefined)
  const failed: string[] = []
  // It comes first, because services may need it to start.
  for (const { name, saved } of named)
    await restoreNamedStorage(name, saved, whole).catch(
      ({ message, advice = '' }: CommandError) => {
        failed.push(name)
        terminal.note(`could not restore ${name}: ${message}\n${advice}`.trim())
        restore.signal.throwIfAborted()
      },
    )
  const ofServices = all.filter((each) => !named.includes(each))
  const steps = ofServices.map(({ name, saved }) => {
    const service = into?.service ?? saved.service
    const contents = contentsOf(saved, { ...restore, service, rename: into?.rename })
    return { name, saved, service, index: saved.index, contents }
  })
  failed.push(...(await restoreData(steps, whole)))
  return parts.filter(({ name }) => failed.includes(name))
}
