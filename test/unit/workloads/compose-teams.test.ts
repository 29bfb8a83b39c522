/** A Compose project of a team whose tasks are held to their memory. */
import { withinMemory } from '../../../src/workloads/import/compose/application/team-memory.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('compose in a team')

test('a limit of memory becomes the request, and a service without one gets a warning', () => {
  const service = {
    db: { mem: 128, limits: { cpus: 'none', mem: 512 } },
    web: { mem: 128, limits: { cpus: 2, mem: 'none' } },
  }
  const notes = []
  const documents = withinMemory({ service, job: {} }, { note: (line) => notes.push(line) })
  assert.equal(documents.service, {
    db: { mem: 512, limits: { cpus: 'none' } },
    web: { mem: 128, limits: { cpus: 2 } },
  })
  assert.equal(notes, [
    'warning: the team limits the memory of web (128 MB). For more, set mem_limit.',
  ])
})

test.run()
