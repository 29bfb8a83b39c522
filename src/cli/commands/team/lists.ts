/**
 * Changes a list of a team, such as its users. Adding in silence would keep a right that the admin meant
 * to withdraw, and replacing would drop one that she forgot, so an unclear change is refused. Pure.
 */
import { usage } from '../../../base/command-error.ts'

/**
 * `+a` adds an entry, `-a` removes one, and `none` removes all. Plain names are the whole new list.
 * @param entriesOf what a name stands for
 * @throws CommandError USAGE
 */
export function changedList(
  present: readonly string[],
  given: string,
  flag: string,
  entriesOf: (name: string) => readonly string[] = (name) => [name],
): string[] {
  const words = given.split(/[\s,;]+/).filter(Boolean)
  const isNone = (word: string) => word.toLowerCase() === 'none'
  const withSign = (sign: string) =>
    words.filter((word) => word.startsWith(sign)).map((word) => word.slice(1))
  const plain = words.filter((word) => !/^[+-]/.test(word) && !isNone(word))
  const added = [...plain, ...withSign('+')].flatMap((name) => entriesOf(name))
  const removed = withSign('-').flatMap((name) => entriesOf(name))
  if (words.length === 0 || added.includes(''))
    throw usage(`${flag}: give names, or "none" to empty the list`)
  const unknown = withSign('-').find(
    (name) => !entriesOf(name).some((each) => present.includes(each)),
  )
  if (unknown !== undefined) throw usage(`${flag}: the list has no ${unknown}`, listText(present))
  const kept = words.some(isNone) ? [] : present.filter((entry) => !removed.includes(entry))
  const unnamed = kept.filter((entry) => !added.includes(entry))
  if (plain.length > 0 && unnamed.length > 0)
    throw usage(
      `${flag} does not say what becomes of ${unnamed.join(', ')}`,
      `To add to the list: ${flag} '+${plain.join(',+')}'\nTo replace it: ${flag} 'none,${plain.join(',')}'`,
    )
  return [...new Set([...kept, ...added])]
}

function listText(present: readonly string[]): string {
  return present.length === 0 ? 'It is empty.' : `It has ${present.join(', ')}.`
}
