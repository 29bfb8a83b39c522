/** A release that is too old to run beside this one, as a program. See the README of its folder in test/data. */
import { execFileSync } from 'node:child_process'
import { symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as framework from '../../src/framework/index.ts'
import { temporaryDirectory } from './temp.ts'

const tests = resolve(import.meta.dirname, '..')

export interface Release {
  /** Arguments with which Node runs its command. */
  readonly command: readonly string[]
  /**
   * Its SDK. The types are the current ones, which include everything that programs of that release
   * use.
   */
  readonly framework: typeof framework
}

/** Unpacks a release. */
export async function release(version: string): Promise<Release> {
  const directory = unpacked(version, 'program.tar.gz')
  const sdk = join(directory, 'dist', 'src', 'framework', 'index.js')
  return {
    command: [join(directory, 'dist', 'src', 'cli', 'main.js')],
    framework: await import(pathToFileURL(sdk).href),
  }
}

function unpacked(version: string, archive: string): string {
  const directory = temporaryDirectory(`release-${version}`)
  execFileSync('tar', ['xzf', join(tests, 'data', `release-${version}`, archive), '-C', directory])
  // LevelDB's binding is native, so the archive lacks it.
  symlinkSync(resolve(tests, '..', 'node_modules'), join(directory, 'node_modules'))
  return directory
}
