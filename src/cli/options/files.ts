/** The options of commands that read services and jobs from files. */
import Type from 'typebox'
import { usage } from '../../base/command-error.ts'

export const fileSetting = {
  file: Type.Array(Type.String(), {
    description: 'document in TOML, YAML or JSON, or a Compose file; - for standard input',
    default: [],
    short: 'f',
    placeholder: 'FILE',
  }),
}

export function filesOf(file: readonly string[], operands: readonly string[]): readonly string[] {
  const files = [...file, ...operands]
  if (files.length === 0) throw usage('no document given')
  return files
}
