/** States of tasks in the spelling of users. */
import { TaskState } from '../../protocol/v1/status.ts'
import { usage } from '../base/command-error.ts'
import { didYouMean } from '../base/input/suggestions.ts'
import type { Terminal } from './terminal.ts'

/** The state of a task in its colour. */
export function paintState(state: string, { color }: Pick<Terminal, 'color'>): string {
  if (state === 'TASK_FINISHED') return color.green(state)
  if (state === 'TASK_RUNNING') return color.cyan(state)
  return /FAILED|ERROR|LOST|DROPPED|GONE|UNREACHABLE/.test(state) ? color.red(state) : state
}

/**
 * Accepts `failed`, `Failed` or `TASK_FAILED`.
 * @throws CommandError USAGE for an unknown state
 */
export function taskStateOf(text: string): TaskState {
  const word = text.toUpperCase().replace(/^TASK_/, '')
  const found = TaskState.enum.find((state) => state === `TASK_${word}`)
  if (found !== undefined) return found
  const words = TaskState.enum.map((state) => state.slice(5).toLowerCase())
  const next = didYouMean(word.toLowerCase(), words) ?? `States: ${words.join(', ')}`
  throw usage(`--state: unknown state '${text}'`, next)
}
