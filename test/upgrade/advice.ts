/** An operator who reads what `apply` and `doctor` say about former defaults, and edits a file as they say. */
import type { Finding } from '../../src/host/doctor/finding.ts'

export type Choice = 'keep' | 'take'

/** Each finding as `FIELD: SERVICE OR JOB`. */
export function formerDefaultsIn(findings: readonly Finding[]): string[] {
  return findings
    .filter(({ check }) => check === 'former-defaults')
    .flatMap(({ what }) => {
      const [, field, subjects] = /default of (\w+) still applies to: (.*)/.exec(what)!
      return subjects.split(', ').map((subject) => `${field}: ${subject.split(' ')[1]}`)
    })
    .sort()
}

/** Adds the chosen line of each refusal to a TOML file. */
export function followInToml(file: string, refusal: string, choice: Choice): string {
  const refusals =
    /(service|job)\.(?:\w+\/)?([\w-]+) does not set .*\n +to keep it as it is: +(.*)\n +to take the new default: +(.*)/g
  let text = file
  for (const [, kind, name, keep, take] of refusal.matchAll(refusals)) {
    const line = { keep, take }[choice]
    const [, setting, port] = /^(.*) in ports\.(\w+)$/.exec(line) ?? []
    const table = `\\[${kind}\\.${name}\\]\n`
    text = port
      ? text.replace(new RegExp(`${table}.*?${port} = \\{`, 's'), `$& ${setting},`)
      : text.replace(new RegExp(table), `$&${line}\n`)
  }
  return text
}

/** The same for a Compose file whose services have no `x-meseta`. It keeps every former default. */
export function followInCompose(file: string, refusal: string): string {
  const refusals = /([\w-]+) does not set .* To keep it as it is, add '(.*?)'/g
  let text = file
  for (const [, name, keep] of refusal.matchAll(refusals))
    text = text.replace(`\n  ${name}:\n`, `$&    ${keep}\n`)
  return text
}
