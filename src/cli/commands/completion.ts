/** `meseta completion`: scripts with which shells complete command lines. */

import { usage } from '../../base/command-error.ts'
import { command } from '../options/command.ts'
import { completionScript, shells, wordsOf } from '../options/completion.ts'

export const completionCommand = command({
  name: 'completion',
  operands: '<shell>',
  summary: 'Print a completion script for bash, zsh or fish.',
  examples: [
    ['source <(meseta completion bash)', 'in ~/.bashrc'],
    ['source <(meseta completion zsh)', 'in ~/.zshrc, after compinit'],
    ['meseta completion fish > ~/.config/fish/completions/meseta.fish', 'once'],
  ],
  async run({ operands, terminal, program }) {
    const shell = shells.find((each) => each === operands[0])
    if (shell === undefined) {
      throw usage(`completion is not available for ${operands[0]}`, `Known: ${shells.join(', ')}.`)
    }
    terminal.out(completionScript(shell, wordsOf(program)))
  },
})
