import { fieldChanges } from '../../../src/submit/planning.ts'
import { job, loginsOf, service } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the login of a document')

function read(login: unknown) {
  const document = service.read({ command: 'x', login })
  assert.ok(document.ok)
  return document.value
}

test('all spellings of a login are one, so that none begins an update', () => {
  assert.equal(loginsOf(read('actors')), ['actors'])
  assert.equal(read(['Framework', 'actors', 'actors']), read(['actors', 'framework']))
  assert.equal(read([]), read(undefined))
  assert.equal(loginsOf(read(undefined)), [])
})

test('another login restarts the instances', () => {
  assert.equal(fieldChanges(read(undefined), read('framework')), [
    { path: ['login'], new: ['framework'], restarts: true },
  ])
})

test('other logins are refused with those that exist', () => {
  const document = job.read({ command: 'x', login: 'node' })
  assert.match(document.ok ? '' : document.error[0]!.problem, /one of actors, framework/)
})

test.run()
