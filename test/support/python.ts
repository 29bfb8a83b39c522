/** The Python package, and the environment that `node src/setup.mjs --all` makes for it. */
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { singleQuoted } from '../../src/base/input/shell.ts'
import { prefixOf } from '../engines/programs.ts'

export const pythonPackage = resolve(import.meta.dirname, '..', '..', 'src', 'python')
export const python = join(prefixOf('python-sdk'), 'bin', 'python')

/** Runs Python with the package in this folder, and writes no cache there. */
export function pythonCommand(folder = pythonPackage): string[] {
  return ['env', `PYTHONPATH=${folder}`, python, '-B', '-u']
}

/** Writes the command `meseta` into a folder, where a pool finds it. Returns a PATH that begins there. */
export function pathWithCommand(folder: string, words: readonly string[]): string {
  const script = `#!/bin/sh\nexec ${words.map(singleQuoted).join(' ')} "$@"\n`
  writeFileSync(join(folder, 'meseta'), script, { mode: 0o755 })
  return `${folder}:${process.env.PATH}`
}
