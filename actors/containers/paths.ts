/** The paths of a container, and of the files that its isolators need while it lives. */
import { recordSuffixes } from '../../src/runtime/index.ts'
import type { ContainerPaths } from './spawn.ts'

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
