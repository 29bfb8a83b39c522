/** Finds commands that no agent could start. A framework would retry them if they failed there. */
import type { CommandInfo, ContainerInfo } from '../../../protocol/v1/index.ts'
import { environmentProblem, type Problem } from './check-validation.ts'

const NO_NUL = 'must not contain a NUL byte'

export function commandProblem(
  command: CommandInfo | undefined,
  container: ContainerInfo | undefined,
  fieldPath: string,
): Problem {
  if (command === undefined) return undefined
  const { shell = true, value, arguments: words = [], environment } = command
  const hasImage = container?.type === 'DOCKER' || container?.mesos?.image !== undefined
  // An image may say what to run.
  if (value === '' && (shell || !hasImage)) return `${fieldPath}.value: must not be empty`
  if (value?.includes('\0')) return `${fieldPath}.value: ${NO_NUL}`
  if (words.some((word) => word.includes('\0'))) return `${fieldPath}.arguments: ${NO_NUL}`
  for (const { name, value } of environment?.variables ?? []) {
    const where = `${fieldPath}.environment.variables`
    if (name === '' || /[=\0]/.test(name))
      return `${where}: ${JSON.stringify(name)} is not a variable name`
    if (value?.includes('\0')) return `${where} '${name}': ${NO_NUL}`
  }
  return environmentProblem(environment, `${fieldPath}.environment`)
}
