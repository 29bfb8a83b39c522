/** Stored documents that name no user keep the one that they had. */
import { formerUser } from '../../../actors/scheduler/migration/users.ts'
import { service } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the former default of user')
const command = 'sleep infinity'
const image = '/app.tar'

function read(document: object) {
  const result = service.read(document)
  if (!result.ok) throw new Error(JSON.stringify(result.error))
  return result.value
}
const kept = (document: object, user = 'root') => formerUser.keep(read(document), { user })
const isLacking = (given: object, stored: object, defaultUser = 'meseta-task') =>
  formerUser.isLacking(read(given), read(stored), { defaultUser })

test("each task without a user gets the framework's", () => {
  const document = kept({ image, init: { a: { command } }, sidecar: { b: { command, user: 'x' } } })
  assert.equal(
    [document?.user, document?.image_user, document?.init?.a?.user, document?.sidecar?.b?.user],
    ['root', undefined, 'root', 'x'],
  )
})

test('a document that has chosen stays as it is', () => {
  assert.is(kept({ command, user: 'meseta-task' }), undefined)
  assert.is(kept({ image, image_user: true }), undefined)
})

test('a new document must choose for each task that was stored', () => {
  const stored = { command, user: 'root', init: { a: { command, user: 'root' } } }
  assert.ok(isLacking({ command }, stored))
  assert.ok(isLacking({ ...stored, init: { a: { command } } }, stored))
  assert.not(isLacking({ ...stored, init: { other: { command } } }, stored))
  assert.not(isLacking({ image, image_user: true }, stored))
})

test("it need not if the scheduler's --user gives it the same", () => {
  assert.not(isLacking({ command }, { command, user: 'app' }, 'app'))
})

test('the refusal has a line for each choice', () => {
  const lines = (document: object) => formerUser.lines(kept(document)!)
  assert.equal(lines({ command }), { keep: 'user = "root"', take: 'user = "meseta-task"' })
  assert.equal(lines({ image }), { keep: 'user = "root"', take: 'image_user = true' })
  assert.is(lines({ command, user: 'db', init: { a: { command } } }).take, 'user = "db" in init.a')
  assert.match(lines({ command, storage: 10 }).take, 'meseta service chown NAME meseta-task')
  assert.equal(lines({ image, init: { a: { command } } }), {
    keep: 'user = "root" in the main task, init.a',
    take: 'image_user = true in the main task; user = "meseta-task" in init.a',
  })
})

test.run()
