/** Guesses what the user meant when the program was not found. Pure. */
import { shellWord } from '../../../base/input/shell.ts'

/** Words that only a shell understands; as programs they would have no effect. */
const builtIns = new Set(['.', 'alias', 'cd', 'eval', 'exec', 'exit', 'export', 'set', 'source'])

/** @returns a sentence with the command that would work; undefined if there is no guess */
export function hintFor([program = '', ...rest]: readonly string[]): string | undefined {
  const [, name] = /^([A-Za-z_]\w*)=/.exec(program) ?? []
  if (name !== undefined && rest.length > 0) {
    return `Variables are options: meseta run --env ${[shellWord(program), '--', ...rest.map(shellWord)].join(' ')}`
  }
  if (!/[\s|&;<>$()`*?]/.test(program) && !builtIns.has(program)) return undefined
  return `To run a line with a shell: meseta run --shell ${shellWord([program, ...rest].join(' '))}`
}
