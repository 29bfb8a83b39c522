/**
 * Secrets that tasks refer to by name: files in a directory on the agent's host. All tasks can use
 * those at its top; only the role `eng/web` and its child roles can use those in `eng/web`. The
 * closest file wins.
 */
import type { Secret } from '../../../protocol/v1/resources.ts'
import { decodeText } from '../../base/input/file-text.ts'
import { parseJsonText } from '../../base/input/json-text.ts'
import type { Disk } from '../../runtime/ports.ts'

type Reference = NonNullable<Secret['reference']>

export interface SecretScope {
  readonly directory: string
  /** Role of the task. */
  readonly role: string
}

/** Paths are forbidden, so that a role cannot reach the secrets of another. */
const name = /^[A-Za-z0-9_][A-Za-z0-9_.-]*$/

/** Why the reference is invalid. */
export function referenceProblem(reference: Reference): string | undefined {
  if (name.test(reference.name)) return undefined
  return `${JSON.stringify(reference.name)} is not the name of a secret: use letters, digits, ".", "_" and "-"`
}

/** @throws Error for the owner of the task, if there is no such secret */
export async function readSecret(
  reference: Reference,
  { directory, role }: SecretScope,
  disk: Pick<Disk, 'readFile' | 'stat'>,
): Promise<Uint8Array> {
  const problem = referenceProblem(reference)
  if (problem !== undefined) throw new Error(problem)
  for (const folder of foldersOf(role)) {
    const path = [directory, ...folder, reference.name].join('/')
    const found = await disk.stat(path)
    // A directory with that name belongs to a role.
    if (found === undefined || found.kind === 'directory') continue
    return partOf(await disk.readFile(path), reference)
  }
  throw new Error(
    `this agent has no secret ${reference.name} for the role ${role}; for a service or job, run "meseta secret set ${reference.name}" in that role, or have an operator put it into ${directory}`,
  )
}

/** From the closest to the common one: `a/b`, `a` and the top for the role `a/b`. */
function foldersOf(role: string): string[][] {
  const parts = role.split('/').filter((part) => part !== '' && part !== '.' && part !== '..')
  return [...parts.map((_, index) => parts.slice(0, parts.length - index)), []]
}

/** If there is a key, the file must be a JSON object. */
function partOf(content: Uint8Array, { name, key }: Reference): Uint8Array {
  if (key === undefined || key === '') return content
  const text = decodeText(content)
  let fields: unknown
  try {
    fields = text.ok ? parseJsonText(text.value) : undefined
  } catch {
    // The parser's own message would quote the secret.
  }
  const value = Object.entries(fields ?? {}).find(([field]) => field === key)?.[1]
  if (typeof value === 'string') return new TextEncoder().encode(value)
  throw new Error(`the secret ${name} is not a JSON object with the text ${JSON.stringify(key)}`)
}

/** The value for a variable, without the line break that editors add at the end. */
export function textOf(content: Uint8Array): string | undefined {
  const text = decodeText(content)
  return text.ok ? text.value.replace(/\n$/, '') : undefined
}
