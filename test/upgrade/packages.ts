/** Debian packages of this tree and of earlier commits. */
import { execFile, spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { temporaryDirectory } from '../support/temp.ts'

const execute = promisify(execFile)
export const project = resolve(import.meta.dirname, '..', '..')

/** Why the commit cannot be checked out; undefined if it can. */
export function historyProblem(commit: string): string | undefined {
  if (spawnSync('git', ['cat-file', '-e', commit], { cwd: project }).status === 0) return undefined
  return `this needs a clone with the commit ${commit}. In a shallow one, type: git fetch --unshallow`
}

/** Resolves with a directory that has the commit and its dependencies. */
export async function checkOut(commit: string): Promise<string> {
  const cwd = temporaryDirectory('release')
  const script = 'git -C "$0" archive "$1" | tar x && npm ci --no-audit --no-fund'
  await execute('bash', ['-o', 'pipefail', '-c', script, project, commit], { cwd })
  return cwd
}

/** Resolves with the path of the file. */
export async function debianPackageOf(cwd: string): Promise<string> {
  const build = ['src/packages/build.mjs', temporaryDirectory('packages')]
  const { stdout } = await execute(process.execPath, build, { cwd })
  return /^.*\.deb$/m.exec(stdout)![0]
}

/** The package that `MESETA_TEST_PACKAGE` names, or else a new one of this tree. */
export async function testedPackage(): Promise<string> {
  return resolve(process.env.MESETA_TEST_PACKAGE || (await debianPackageOf(project)))
}
