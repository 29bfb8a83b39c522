/** The files of a module are its version, so other files would restart the service. */
import { readFileSync } from 'node:fs'
import { corpus } from '../../support/corpus/projects.ts'
import { packProject, recordPath } from '../../support/corpus/sent.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('projects that release 0.7.0 has sent')
const record = JSON.parse(readFileSync(recordPath, 'utf8'))

for (const [name, project] of Object.entries(corpus)) {
  const { prints, lacked } = project
  const title = lacked ? 'also gets what it lacked' : 'keeps its files and its digest'
  test(`${name}: it ${title}, and runs`, { timeoutMs: 120_000 }, async () => {
    const { inputs, paths, sha256, run } = await packProject(project)
    assert.is(
      inputs,
      record[name].inputs,
      'a package has changed: see test/support/corpus/record.ts',
    )
    assert.equal(paths.toSorted(), [...record[name].paths, ...(lacked ?? [])].sort())
    if (lacked === undefined) assert.is(sha256, record[name].sha256)
    if (typeof prints === 'string') assert.is(run(), prints)
    else assert.match(run(), prints)
  })
}

test.run()
