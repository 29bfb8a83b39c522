/** docs/reference/context.md is written by hand, so these tests compare it with the source. */
import { readFileSync } from 'node:fs'
import * as runtime from '../../src/runtime/index.ts'
import { world } from '../../src/testing/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('reference of the context')
const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
const page = read('docs/reference/context.md')
const source = read('src/runtime/actor/context.ts').replaceAll(/\/\*\*.*?\*\//gs, '')

const captures = (text: string, pattern: RegExp) =>
  [...text.matchAll(pattern)].map(([, name = '']) => name)
const section = (title: string) => page.split('\n## ').find((each) => each.startsWith(title))!
const bodyOf = (name: string) =>
  new RegExp(`^export interface ${name}\\b.*\\{\\n([^]*?)^\\}`, 'm').exec(source)![1]!

/** The code in the first column of its tables. */
function listedIn(text: string): string[] {
  return captures(text, /^\| (`.*?) \|/gm)
    .flatMap((cell) => captures(cell, /`(.*?)`/g))
    .sort()
}

/** Fields by their names, and methods as `name(first, second)`. */
function membersOf(name: string): string[] {
  const members = bodyOf(name)
    .split(/^ {2}(?=\w)/m)
    .slice(1)
  return members.map(signatureOf).sort()
}

function signatureOf(member: string): string {
  const [, name, opening] = /^(?:readonly )?(\w+)(?:<[^(]*>)?\??([(:])/.exec(member)!
  if (opening === ':') return name!
  const inside = member.slice(member.indexOf('(') + 1, member.lastIndexOf(')'))
  const parameters = captures(inside.replaceAll(/\(.*?\)|\{.*?\}/g, ''), /(\w+)\??:/g)
  return `${name}(${parameters.join(', ')})`
}

test('it lists each member of cx with its parameters, and no others', () => {
  assert.ok(membersOf('Context').includes('ask(to, message, body, options, then)'))
  assert.equal(listedIn(section('Members')), membersOf('Context'))
})

test('it names each option of a call', () => {
  const options = ['AskOptions', 'RawSubscribe', 'RawPublish'].flatMap(membersOf)
  assert.equal(
    options.filter((name) => !section('Members').includes(`\`${name}\``)),
    [],
  )
})

test('it lists each field of a child spec, and each kind of reason', () => {
  assert.equal(listedIn(section('Child specs')), membersOf('ChildSpec'))
  const kinds = captures(read('src/runtime/actor/exit.ts'), /^ {2}\| '(\w+)'/gm)
  assert.equal(listedIn(section('Reasons')), kinds.sort())
})

test('the table of equivalents names only members that exist', () => {
  const names = membersOf('Context').map((member) => member.split('(')[0])
  const unknown = captures(section('Equivalents'), /`cx\.(\w+)/g).filter(
    (each) => !names.includes(each),
  )
  assert.equal(unknown, [])
})

test('the example of dynamic supervision starts and stops a worker', async () => {
  const [, names, code] = /```js\nimport (\{.*?\}).*?\n(.*?)```/s.exec(section('Dynamic'))!
  const example = new Function(names!, `${code}; return { pool, startWorker, stopWorker }`)(runtime)
  const behaviour = runtime.table({ label: 'w', messages: [], handlers: {}, init: () => ({}) })
  const w = world()
  const node = await w.start('n', { children: [example.pool] })
  const probe = await w.probe(node)
  await probe.turn((cx) => example.startWorker('w1', behaviour, cx))
  assert.is(node.cell('w1')?.parent?.id, 'pool')
  await probe.turn((cx) => example.stopWorker('w1', cx))
  assert.equal([node.cell('w1'), w.troubles('n')], [undefined, []])
  await w.stop()
})

test.run()
