/**
 * Marathon's label selectors: `a, b==c, d!=e, f in (g, h), i notin (j)`. All conditions must hold.
 */
import { MarathonError } from './responses.ts'

type Labels = Readonly<Record<string, string>>

const word = String.raw`((?:[\w.-]|\\.)+)`
const selector = new RegExp(
  String.raw`^\s*${word}\s*(?:(==|!=)\s*${word}|(in|notin)\s*\(([^)]*)\))?\s*(?:,|$)`,
)

export function parseLabelSelector(query: string): (labels: Labels) => boolean {
  const tests: Array<(labels: Labels) => boolean> = []
  let rest = query
  while (rest.trim() !== '') {
    const [whole, name, sign, value, membership, values = ''] = selector.exec(rest) ?? []
    if (whole === undefined || name === undefined) {
      throw new MarathonError(400, `label: could not read ${JSON.stringify(rest)} as a selector`)
    }
    rest = rest.slice(whole.length)
    const wanted = value === undefined ? values.split(',').map(plain) : [plain(value)]
    const isExcluded = sign === '!=' || membership === 'notin'
    const isAny = sign === undefined && membership === undefined
    tests.push((labels) => {
      const own = Object.hasOwn(labels, plain(name)) ? labels[plain(name)] : undefined
      return own !== undefined && (isAny || wanted.includes(own) !== isExcluded)
    })
  }
  return (labels) => tests.every((test) => test(labels))
}

function plain(text: string): string {
  return text.trim().replaceAll(/\\(.)/g, '$1')
}
