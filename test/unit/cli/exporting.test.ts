/** Printed documents, and the differences that a plan shows. */
import { renderDocuments } from '../../../src/submit/exporting.ts'
import { fieldChanges, renderFieldChanges } from '../../../src/submit/planning.ts'
import { readFile } from '../../../src/workloads/files.ts'
import { work } from '../../../src/workloads/spec.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('exported documents')

function read(given: unknown) {
  const result = work.read(given)
  if (!result.ok) throw new Error(JSON.stringify(result.error))
  return result.value
}

function exported(kind: 'service' | 'job', given: object, format = 'table'): string {
  return renderDocuments(kind, new Map(Object.entries(read({ [kind]: given })[kind])), format)
}

function assertRoundTrip(kind: 'service' | 'job', given: object): void {
  for (const format of ['table', 'json']) {
    const file = readFile('-', Buffer.from(exported(kind, given, format)))
    assert.ok(file.ok, file.error)
    assert.equal(read(file.value.content), read({ [kind]: given }))
  }
}

test('a document is printed without its defaults, and keeps the order of its ports', () => {
  const web = {
    ports: { http: { host: 0, to: 80 }, admin: 0 },
    command: 'a\nb\n',
    update: { canary: 1 },
  }
  assert.is(
    exported('service', { web }),
    "[service.web]\ncommand = '''\na\nb\n'''\nports = { http = { host = 0, to = 80 }, admin = 0 }\nupdate = { canary = 1 }\n",
  )
})

test('apply takes back what is printed', () => {
  const task = { command: ['run', ''], env: { V: '1.10', 'a.b': '' }, ports: ['http'], mem: '1GB' }
  const policy = { health: '/ready', route: 8080, scale: { max: 3 }, update: { surge: '25%' } }
  assertRoundTrip('service', { 'team/web': { ...task, ...policy, after: 'db' }, db: task })
  assertRoundTrip('job', { sum: { ...task, after: [{ job: 'a', on: 'end' }], time_limit: '1h' } })
})

test('any text survives', async () => {
  const unit = fc.constantFrom(...'a1 \n\r\t\'"\\#[]=,\u007f\u00a0é', "'''")
  await fc.assert(
    fc.property(fc.string({ unit, minLength: 1 }), (text) =>
      assertRoundTrip('service', { web: { command: text, env: { V: text }, cpus: 0.5 } }),
    ),
    { numRuns: 100 },
  )
})

test('differences have their old and new values, and say what restarts instances', () => {
  const documentOf = (web: object) =>
    read({ service: { web: { command: 'x', ...web } } }).service.web
  const changes = fieldChanges(
    documentOf({ count: 2, env: { A: '1', B: '2' } }),
    documentOf({ count: 3, env: { A: '1', C: 'x'.repeat(60) } }),
  )
  assert.equal(renderFieldChanges(changes).split('\n'), [
    '  count: 2 -> 3',
    '  env.B: "2" -> (not set)  (restarts instances)',
    '  env.C:  (restarts instances)',
    '    - (not set)',
    `    + "${'x'.repeat(60)}"`,
    '',
  ])
})

test.run()
