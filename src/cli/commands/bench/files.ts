/** The files that a benchmark writes. */
import { accessSync, constants, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { usage } from '../../../base/command-error.ts'

/** Before the run, which may be long. */
export function checkWritable(flag: string, path: string): void {
  try {
    const found = statSync(path, { throwIfNoEntry: false })
    if (found?.isDirectory()) throw new Error('it is a directory')
    accessSync(found ? path : dirname(resolve(path)), constants.W_OK)
  } catch (error) {
    throw usage(`${flag}: cannot write ${path}: ${(error as Error).message}`)
  }
}
