/** Each project gets the files that it needs, and no others. `test/support/corpus/record.ts` records them. */
import { readFileSync } from 'node:fs'
import { corpus } from '../../support/corpus/projects.ts'
import { packProject, recordPath } from '../../support/corpus/sent.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('projects of many kinds')
const record = JSON.parse(readFileSync(recordPath, 'utf8'))

for (const [name, project] of Object.entries(corpus)) {
  const { prints } = project
  test(`${name}: it gets its files, and runs`, { timeoutMs: 120_000 }, async () => {
    const { paths, run } = await packProject(project)
    assert.equal(paths.toSorted(), record[name])
    if (typeof prints === 'string') assert.is(run(), prints)
    else assert.match(run(), prints)
  })
}

test.run()
