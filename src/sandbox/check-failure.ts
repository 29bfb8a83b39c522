/**
 * Why the health check of a task fails. The executor keeps this in a file beside the sandboxes, so
 * the same logins may read it as the task's output, and no status or record contains it.
 */
import { isObject } from '../../protocol/schemas/is-object.ts'
import { escapeControls } from '../base/control-characters.ts'

const LINES_MAX = 10
const CHARACTERS_MAX = 300
const FILE_BYTES_MAX = 32 * 1024
// biome-ignore lint/suspicious/noControlCharactersInRegex: they begin with ESC
const colours = /\u001b\[[\d;?]{0,32}[A-Za-z]/g

export interface CheckFailure {
  /** When a check first had this result, in seconds since the Unix epoch. */
  readonly since: number
  /** As in `exited with 1`. */
  readonly problem: string
  readonly exit_code?: number
  readonly status_code?: number
  /** The last lines of a command: first from stdout, then from stderr. */
  readonly output: readonly string[]
}

/** @param sandbox of the task, as a real path or as one for operators */
export function checkFailurePath(sandbox: string, taskId: string): string {
  const runs = sandbox.replace(/(\/runs)\/[^/]+(?:\/(?:containers|tasks)\/[^/]+)?$/, '$1')
  return `${runs}/health/${taskId}`
}

/** The last lines that are not empty, as short plain text. */
export function lastPlainLines(text: string): string[] {
  const lines = text.replace(colours, '').split(/[\r\n]+/)
  return lines
    .filter((line) => line.trim() !== '')
    .slice(-LINES_MAX)
    .map((line) => escapeControls(line.slice(0, CHARACTERS_MAX + 1)))
    .map((line) =>
      line.length > CHARACTERS_MAX ? `${line.slice(0, CHARACTERS_MAX - 3)}...` : line,
    )
}

export type ReadPart = (request: {
  readonly path: string
  readonly offset: number
  readonly length: number
}) => Promise<{ readonly data: Uint8Array }>

/**
 * Undefined if the file is being written.
 * @throws what `read` rejects with: NOT_FOUND unless the last check has failed
 */
export async function readCheckFailure(
  sandbox: string,
  taskId: string,
  read: ReadPart,
): Promise<CheckFailure | undefined> {
  const path = checkFailurePath(sandbox, taskId)
  const { data } = await read({ path, offset: 0, length: FILE_BYTES_MAX })
  const found = parseJson(new TextDecoder().decode(data))
  if (!isObject(found)) return undefined
  // A task that runs as the agent's user can write anything there.
  const { since, problem, exit_code, status_code, output } = found as Record<string, unknown>
  const isTime = typeof since === 'number' && since >= 0 && since < 2 ** 40
  if (!isTime || typeof problem !== 'string' || !Array.isArray(output)) return undefined
  return {
    since,
    problem: lastPlainLines(problem).at(-1) ?? '',
    ...(typeof exit_code === 'number' && { exit_code }),
    ...(typeof status_code === 'number' && { status_code }),
    output: lastPlainLines(output.filter((line) => typeof line === 'string').join('\n')),
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
