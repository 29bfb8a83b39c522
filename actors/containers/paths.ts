/** The paths of a container, and of the files that its isolators need while it lives. */
import { recordSuffixes } from '../../src/runtime/index.ts'

/** The paths of one container: a "run" in the work directory, as Mesos calls it. */
export interface ContainerPaths {
  /** Working directory of the command; holds `stdout` and `stderr`. */
  readonly sandbox: string
  /**
   * Prefix of the paths of its record, which is outside the sandbox, where the task cannot change
   * it.
   */
  readonly control: string
}

export function setupPath({ control }: ContainerPaths): string {
  return `${control}${recordSuffixes.setup}`
}

export function planPath({ control }: ContainerPaths): string {
  return `${control}${recordSuffixes.plan}`
}

/** Where the changes to a container's image are, and what the kernel needs for them. */
export function imageChanges(run: ContainerPaths): readonly string[] {
  return ['upper', 'work'].map((name) => `${setupPath(run)}/${name}`)
}
