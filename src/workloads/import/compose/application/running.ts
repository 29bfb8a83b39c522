/** Services of Compose that run without some of what their file or their image says. */
import { isDeepStrictEqual } from 'node:util'
import type { WorkChange } from '../../../../../protocol/work/index.ts'
import { qualifyName } from '../../../../../protocol/work/names.ts'
import type { Converted } from '../index.ts'
import type { Notes } from '../value.ts'

export function asBefore(each: Converted): Converted {
  return { ...each, document: each.asBefore ?? each.document }
}

/**
 * An unchanged file must restart nothing, least of all a database. So such a service stays as it is
 * until its instances are replaced for another reason.
 * @param changes of a dry run with all of the work as before
 */
export function withRunningKept(
  work: readonly Converted[],
  role: string,
  changes: readonly WorkChange[],
  notes: Notes,
): readonly Converted[] {
  const candidates = work.filter((each) => each.asBefore !== undefined)
  const kept = candidates.filter(({ kind, name }) => {
    const full = qualifyName(name, role)
    const { change } = changes.find((each) => each.kind === kind && each.name === full) ?? {}
    return change === 'none' || (change === 'change' && kind === 'service')
  })
  const lacks = kept.flatMap(({ name, document, asBefore = {} }) => {
    const fields = Object.keys(document).filter(
      (key) => !UNSEEN.includes(key) && !isDeepStrictEqual(document[key], asBefore[key]),
    )
    const words = fields.map((field) => WORDS[field] ?? field)
    return words.length > 0 ? [`${name} (${words.join(', ')})`] : []
  })
  if (lacks.length > 0)
    notes.note(
      `warning: these keep running without some settings of the file or the image, until they next change or you remove and apply them: ${lacks.join(', ')}`,
    )
  return work.map((each) => (kept.includes(each) ? asBefore(each) : each))
}

/** No key of the file stands for these fields. */
const UNSEEN = ['labels', 'all_ports', 'retries', 'update']

const WORDS: Readonly<Record<string, string>> = {
  ports: 'private ports',
  project_networks: 'networks',
}
