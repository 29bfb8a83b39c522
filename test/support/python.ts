/** The Python package, and the environment that `node src/setup.mjs --all` makes for it. */
import { join, resolve } from 'node:path'
import { prefixOf } from '../engines/programs.ts'

export const pythonPackage = resolve(import.meta.dirname, '..', '..', 'src', 'python')
export const python = join(prefixOf('python-sdk'), 'bin', 'python')

/** Runs Python with the package in this folder, and writes no cache there. */
export function pythonCommand(folder = pythonPackage): string[] {
  return ['env', `PYTHONPATH=${folder}`, python, '-B', '-u']
}
