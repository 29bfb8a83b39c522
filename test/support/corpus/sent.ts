/** Packs a project of the corpus. */
import { cpSync, realpathSync } from 'node:fs'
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
  return packModule(Object.keys(files)[0]!, files, fields, root)
}
