import { versionLine } from '../../version.ts'
import { command } from '../options/command.ts'

/** `meseta version` */
export const versionCommand = command({
  name: 'version',
  summary: 'Print the version of this command and of Node.',
  examples: [['meseta version', 'as in "meseta 1.2.3 (node v26.0.0)"']],
  async run({ terminal }) {
    terminal.out(`${versionLine}\n`)
  },
})
