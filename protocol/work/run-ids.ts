/**
 * The id of a run, as in `lab/fit@mjv3k2x1.7`: its job, when that job was created, and its number. A job
 * that is removed and created again counts its runs from 1 again, but their ids differ.
 */

export function runIdOf(fullName: string, createdMs: number, number: number): string {
  return `${fullName}@${Math.round(createdMs).toString(36)}.${number}`
}

export interface RunIdParts {
  readonly name: string
  readonly createdMs: number
  readonly number: number
}

/** Undefined for any other text, such as a name. */
export function parseRunId(text: string): RunIdParts | undefined {
  const [, name, created = '', number] = /^(.+)@([0-9a-z]+)\.(\d+)$/i.exec(text.trim()) ?? []
  if (name === undefined) return undefined
  return { name, createdMs: Number.parseInt(created, 36), number: Number(number) }
}
