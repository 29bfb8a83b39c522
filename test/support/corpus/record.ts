/**
 * `node --import tsx test/support/corpus/record.ts` writes `test/data/corpus.json`. Run it when a project or a
 * real package has changed, and check that the difference has no private file.
 */
import { writeFileSync } from 'node:fs'
import { corpus } from './projects.ts'
import { packProject, recordPath } from './sent.ts'

const record: Record<string, string[]> = {}
for (const [name, project] of Object.entries(corpus))
  record[name] = (await packProject(project)).paths.toSorted()
writeFileSync(recordPath, `${JSON.stringify(record, undefined, 2)}\n`)
