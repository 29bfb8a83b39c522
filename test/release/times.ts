/** The expected minutes of each check, in `times.txt`. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const heading = `# The minutes of each check on two cores, beside the others of its group. ~ marks an estimate.
# \`npm run release-checks -- --record\` writes the times of the checks that have passed.
`
/** For a check without a line. */
const defaultMinutes = 4

const pathIn = (repository: string) => join(repository, 'test', 'release', 'times.txt')

/** The times as they are written, by the name of their check. */
function readLines(repository: string): Map<string, string> {
  const text = existsSync(pathIn(repository)) ? readFileSync(pathIn(repository), 'utf8') : ''
  const lines = [...text.matchAll(/^ *(~?[\d.]+) +(.+)$/gm)]
  return new Map(lines.map(([, time = '', name = '']) => [name, time]))
}

export function expectedMinutes(repository: string): (name: string) => number {
  const lines = readLines(repository)
  return (name) => Number(lines.get(name)?.replace('~', '') ?? defaultMinutes)
}

/** Keeps the lines of checks without a measurement, and forgets those of checks that are not named. */
export function recordMinutes(
  repository: string,
  measured: ReadonlyMap<string, number | undefined>,
): void {
  const recorded = readLines(repository)
  const lines = [...measured].flatMap(([name, minutes]) => {
    const time = minutes?.toFixed(1) ?? recorded.get(name)
    return time === undefined ? [] : `${time.padStart(5)}  ${name}\n`
  })
  writeFileSync(pathIn(repository), heading + lines.join(''))
}
