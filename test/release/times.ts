/** The expected minutes of each check, in `times.txt` for a release and `soak-times.txt` for the soak test. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'

const heading = `# The minutes of each check on two cores, beside the others of its group. ~ marks an estimate.
# The option --record writes the times of the checks that have passed.
`
/** For a check without a line. */
const defaultMinutes = 4

/** The times as they are written, by the name of their check. */
function readLines(path: string): Map<string, string> {
  const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
  const lines = [...text.matchAll(/^ *(~?[\d.]+) +(.+)$/gm)]
  return new Map(lines.map(([, time = '', name = '']) => [name, time]))
}

export function expectedMinutes(...paths: string[]): (name: string) => number {
  const lines = new Map(paths.flatMap((path) => [...readLines(path)]))
  return (name) => Number(lines.get(name)?.replace('~', '') ?? defaultMinutes)
}

/** Keeps the lines of checks without a measurement, and forgets those of checks that are not named. */
export function recordMinutes(
  path: string,
  measured: ReadonlyMap<string, number | undefined>,
): void {
  const recorded = readLines(path)
  const lines = [...measured].flatMap(([name, minutes]) => {
    const time = minutes?.toFixed(1) ?? recorded.get(name)
    return time === undefined ? [] : `${time.padStart(5)}  ${name}\n`
  })
  writeFileSync(path, heading + lines.join(''))
}
