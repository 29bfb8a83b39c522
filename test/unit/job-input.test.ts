/** A job as a program writes it. */
import { readJobInput } from '../../src/workloads/job-input.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the input of a job')

function read(input) {
  const result = readJobInput(input)
  assert.ok(result.ok, JSON.stringify(result))
  return result.value
}

function problemOf(input) {
  const result = readJobInput(input)
  return result.ok ? 'accepted' : result.error
}

test('it has the fields of a document, and undefined ones are absent', () => {
  const { name, document, send } = read({
    name: 'lab/fit',
    command: 'fit',
    mem: '2GB',
    image: undefined,
    send: 'fit.py',
  })
  assert.equal([name, document.mem, document.retries, send], ['lab/fit', 2048, 2, ['fit.py']])
})

test('a local file may be given by its URL', () => {
  const url = new URL('file:///srv/my%20fit.py')
  const { send, document } = read({ command: 'fit', send: url, files: { a: url } })
  assert.equal([send, document.files], [['/srv/my fit.py'], { a: '/srv/my fit.py' }])
})

test('each item is a task, and never a part of the shell command', () => {
  const { document, list } = read({ command: 'fit {}', each: ['a; b', 7] })
  assert.equal([document.command, document.count], ['fit "$MESETA_ITEM"', 2])
  assert.is(document.each, list?.address)
  assert.is(String(list?.data), 'a; b\n7\n')
})

test('an item that would change the number of tasks is refused', () => {
  for (const item of ['a\nb', 'a\r', '', ' ', 'a\0', null, {}, Number.NaN, 'a'.repeat(4097)])
    assert.match(problemOf({ command: 'fit', each: ['a', item] }), /^each\.1 must be/)
  assert.match(problemOf({ command: 'fit', each: [] }), /^each is empty/)
  assert.match(problemOf({ command: 'fit', each: 'list.txt' }), /^each must be an array/)
  assert.match(problemOf({ command: 'fit', each: ['a'], count: 2 }), /leave out count/)
})

test('each wrong field is named', () => {
  assert.equal(
    problemOf({ name: 'a b', command: 'fit', memory: 1, cpus: 'many' })
      .split('\n')
      .map((line) => line.split(' ')[0]),
    ['name', 'memory', 'cpus'],
  )
  assert.is(problemOf({}), 'the job needs a command or an image')
  assert.match(problemOf('fit'), /must be an object/)
  assert.match(problemOf({ command: 'fit', schedule: 'every 1h' }), /leave out schedule/)
})

test.run()
