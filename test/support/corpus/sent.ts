/** Packs a project of the corpus. */
import { createHash } from 'node:crypto'
import { cpSync, readFileSync, realpathSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { installedDependencies } from '../../../src/modules/layout.ts'
import { packModule } from '../packed-module.ts'
import { project } from '../project.ts'
import type { CorpusProject } from './projects.ts'

const repository = realpathSync(resolve(import.meta.dirname, '..', '..', '..'))
export const recordPath = join(repository, 'test', 'data', 'corpus.json')

export async function packProject({ files, packages = [], fields }: CorpusProject) {
  const root = project({})
  const folders = new Set(packages.map((name) => join(repository, 'node_modules', name)))
  for (const folder of folders) {
    cpSync(folder, join(root, relative(repository, folder)), { recursive: true })
    for (const [, needed] of installedDependencies(folder)) folders.add(needed)
  }
  const versions = [join(repository, 'node_modules', 'esbuild'), ...folders].map(
    (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version,
  )
  const packed = await packModule(Object.keys(files)[0]!, files, fields, root)
  /** The versions of esbuild and the real packages, on which the digest depends too. */
  const inputs = createHash('sha256').update(versions.join()).digest('hex').slice(0, 12)
  return { ...packed, inputs }
}
