import { Interned, internReport, oncePerDocument } from '../../../actors/master/books/interning.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('interning')
const cpus = (value: number) => [{ name: 'cpus', type: 'SCALAR' as const, scalar: { value } }]

const report = (id: string, value: number) => ({
  agent_info: { id: { value: id }, hostname: id, resources: cpus(value) },
  version: '1',
  total_resources: cpus(value),
})

test('equal documents become one frozen document; others stay unchanged', () => {
  const interned = new Interned()
  const first = interned.of(cpus(2))
  assert.is(interned.of(cpus(2)), first)
  assert.ok(Object.isFrozen(first) && Object.isFrozen(first[0]?.scalar))
  assert.equal(interned.of(cpus(3)), cpus(3))
})

test('tasks that differ in their ports share their other resources', () => {
  const interned = new Interned()
  const port = (begin) => ({
    name: 'ports',
    type: 'RANGES',
    ranges: { range: [{ begin, end: begin }] },
  })
  const given = () => [[...cpus(1), port(80)], cpus(2), [...cpus(1), port(81)], cpus(2)]
  const lists = given().map((list) => interned.resources(list))
  assert.equal(lists, given())
  assert.is(lists[2][0], lists[0][0])
  assert.is(lists[3], lists[1])
})

test('reports of identical machines share equal parts, and nothing else', () => {
  const interned = new Interned()
  const [a, b, c] = [report('a', 2), report('b', 2), report('c', 4)].map((each) =>
    internReport(interned, each),
  )
  assert.equal(a, report('a', 2))
  assert.equal(b, report('b', 2))
  assert.is(a?.agent_info.resources, b?.agent_info.resources)
  assert.is(a?.agent_info.resources, a?.total_resources)
  assert.equal(c, report('c', 4))
})

test('documents are shared up to a total size: later ones are correct but separate', () => {
  const interned = new Interned()
  const large = (index: number) => ({ text: String(index).padStart(2 ** 20, 'x') })
  const first = interned.of(large(0))
  for (let i = 1; i < 5; i++) assert.equal(interned.of(large(i)), large(i))
  const again = interned.of(large(0))
  assert.equal(again, first)
  assert.is.not(again, first)
})

test('a document is not mistaken for a similar one before it', () => {
  const similar = [
    [],
    {},
    [1],
    [1, 2],
    { 0: 1 },
    { a: 1 },
    { a: '1' },
    { b: 1 },
    { a: 1, b: 1 },
    { a: null },
    { a: {} },
    { a: [] },
  ]
  const interned = new Interned()
  for (const before of similar)
    for (const document of similar) {
      interned.of(before)
      assert.equal(interned.of(structuredClone(document)), document)
    }
})

test('results are remembered for frozen documents only, and not for ever', () => {
  const copyOf = oncePerDocument((list) => [...list])
  const frozen = Object.freeze([1])
  const first = copyOf(frozen)
  assert.is(copyOf(frozen), first)
  const changing = [1]
  copyOf(changing)
  changing.push(2)
  assert.equal(copyOf(changing), [1, 2])
  for (let other = 0; other < 1000; other++) copyOf(Object.freeze([other]))
  assert.is.not(copyOf(frozen), first)
})

test.run()
