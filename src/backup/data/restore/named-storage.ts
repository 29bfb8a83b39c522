/** Restores named storage that is a part of its own, such as the storage of a job. */
import { listNamedStorage } from '../../../submit/storage.ts'
import { checkSection, readSection } from '../../sections.ts'
import { sendPieces } from '../../storage/index.ts'
import { type SavedData, serviceData, storageOfSubject } from '../part.ts'
import { instanceOf, sizesIn } from '../storage.ts'
import { Survey } from './facts.ts'
import type { DataRestore } from './index.ts'
import { planStorage } from './plan.ts'

/** @param restore its descriptor is that of the backup file */
export async function restoreNamedStorage(
  name: string,
  saved: SavedData,
  restore: DataRestore & { readonly descriptor: number },
): Promise<void> {
  const { client, signal, descriptor, out, note } = restore
  const storage = storageOfSubject(saved.service)
  const isDue = async () => {
    const found = (await listNamedStorage(client)).find((each) => each.name === storage)
    const places = found && (await new Survey(restore).placesOfStorage([found]))
    const decision = planStorage(saved, places, restore)
    if (decision.to === 'refuse') throw decision.error
    if (decision.to === 'leave out') out(`left out ${name}: ${decision.reason}\n`)
    if (decision.to === 'await choice') restore.unchosen?.add(name, saved, places ?? [])
    return decision.to === 'restore'
  }
  if (!(await isDue())) return
  note(`checking ${name}`)
  await checkSection(descriptor, saved.section)
  // The check may take long, and the lost host may have returned.
  if (!(await isDue())) return
  note(`restoring ${name}`)
  const frames = () => readSection(descriptor, saved.section)
  const target = instanceOf({ client, signal, service: saved.service, index: 0 })
  const { notes } = await sendPieces(target, sizesIn(frames), frames())
  for (const line of notes) note(`${name}: ${line}`)
  out(`restored ${name}: ${serviceData.describe(saved)}\n`)
}
