/** What fills the disk of an agent, and how to free each part of it. */
import type { DiskContents } from '../../protocol/agent/disk-space.ts'
import type { AgentHealth } from '../../protocol/operator/index.ts'
import { mebibyte } from '../base/bytes.ts'

type Agent = Pick<AgentHealth, 'id' | 'full_disk'>
type Kind = keyof DiskContents

const titles: Readonly<Record<Kind, string>> = {
  ended_sandboxes: 'sandboxes of ended tasks',
  running_sandboxes: 'sandboxes of running tasks',
  volumes: 'volumes',
  replaced_data: 'data that restores have replaced',
  images: 'images',
}

/** The kinds that take at least a megabyte, the largest first. */
function kindsIn(contents: DiskContents): Kind[] {
  return (Object.keys(titles) as Kind[])
    .filter((kind) => contents[kind] >= mebibyte)
    .sort((a, b) => contents[b] - contents[a])
}

/** Goes on from the cause of a problem. Empty until the agent has measured its disk. */
export function contentsText({ full_disk }: Agent): string {
  if (full_disk?.contents === undefined) return ''
  const { total, free, contents } = full_disk
  const parts = kindsIn(contents).map((kind) => [contents[kind], titles[kind]] as const)
  const other = total - free - parts.reduce((sum, [bytes]) => sum + bytes, 0)
  const all = [...parts, ...(other >= mebibyte ? [[other, 'other files'] as const] : [])]
  const texts = all
    .sort(([a], [b]) => b - a)
    .map(([bytes, title]) => `${Math.round(bytes / mebibyte)} MB of ${title}`)
  return texts.length === 0 ? '' : `. It has ${texts.join(', ')}`
}

/** Sentences that end with a space. Without a measurement, it names all that may help. */
export function freeingAdvice({ id, full_disk }: Agent): string {
  const advice: Readonly<Record<Kind, string>> = {
    ended_sandboxes: `"meseta agent prune ${id} --sandboxes" deletes the sandboxes of ended tasks.`,
    running_sandboxes: `"meseta task kill ID" ends a task, so that its sandbox can go too.`,
    volumes: `"meseta service move NAME" moves a service's storage away.`,
    replaced_data: '"meseta backup discard NAME" deletes the replaced data of a service.',
    images: `"meseta agent prune ${id}" deletes images that no task uses.`,
  }
  const { contents } = full_disk ?? {}
  const kinds = contents ? kindsIn(contents) : (['ended_sandboxes', 'images', 'volumes'] as const)
  // Tasks may have ended since the measurement.
  return [...new Set([...kinds, 'ended_sandboxes' as const])]
    .map((kind) => `${advice[kind]} `)
    .join('')
}
