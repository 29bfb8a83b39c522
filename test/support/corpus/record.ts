/**
 * `node --import tsx test/support/corpus/record.ts` writes `test/data/corpus.json`. Run it in a checkout of release
 * 0.7.0, with this folder and the present `node_modules`, when a project or the version of a package has changed.
 */
import { writeFileSync } from 'node:fs'
import { corpus } from './projects.ts'
import { packProject, recordPath } from './sent.ts'

const record: Record<string, object> = {}
for (const [name, project] of Object.entries(corpus)) {
  const { inputs, sha256, paths } = await packProject(project)
  record[name] = { inputs, sha256, paths }
}
writeFileSync(recordPath, `${JSON.stringify(record, undefined, 2)}\n`)
