/** Documents that are too large, too deep, or have a space that is not one. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readWork } from '../../../src/submit/reading.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('limits of documents')

function errorOf(name: string, text: string): string {
  const path = join(temporaryDirectory('documents'), name)
  writeFileSync(path, text)
  try {
    readWork([path])
    return ''
  } catch (error) {
    return error.message.replaceAll(path, name)
  }
}

const deep = 20_000
const nested = {
  'lists.json': `${'['.repeat(deep)}${']'.repeat(deep)}`,
  'tables.json': `${'{"a":'.repeat(deep)}1${'}'.repeat(deep)}`,
  'unclosed.yaml': `a: ${'['.repeat(deep)}`,
  'items.yaml': `${'- '.repeat(deep)}x`,
  'indented.yaml': Array.from({ length: 100 }, (_, at) => `${' '.repeat(at)}a:`).join('\n'),
  'itself.yaml': 'service: &a { web: { command: [*a] } }',
  'lists.toml': `a = ${'['.repeat(deep)}${']'.repeat(deep)}`,
  'keys.toml': `${'a.'.repeat(deep)}a = 1`,
  'header.toml': `[${'a.'.repeat(deep)}a]`,
}

test('deep nesting is refused in plain words, in every format', () => {
  for (const [name, text] of Object.entries(nested))
    assert.match(
      errorOf(name, text),
      /line \d+: tables and lists are nested more than 64 deep$/,
      name,
    )
})

test('a file and a service have a largest size', () => {
  assert.is(errorOf('a.toml', '#'.repeat(2 ** 23 + 1)), 'a.toml is larger than the limit of 8 MB')
  assert.throws(() => readWork(['/dev/zero']), /larger than the limit of 8 MB/)
  const large = { service: { web: { command: 'x'.repeat(2 ** 20) } } }
  assert.match(errorOf('a.json', JSON.stringify(large)), 'web is larger than the limit of 1 MB')
})

test('a repeated key is still an error, and a flood of errors is cut short', () => {
  assert.match(errorOf('a.yaml', 'job:\n  a: {}\n  a: {}'), 'line 3: Map keys must be unique')
  const keys = Array.from({ length: 150 }, (_, at) => `k${at}: 1`)
  assert.match(errorOf('a.yaml', keys.join('\n')), /and 50 more$/)
})

test('a no-break space is named where it is the cause, and only there', () => {
  const harmless = 'description = "a\u00a0b"'
  const causes = [
    ['a.toml', `[job.a]\n${harmless}\ncommand\u00a0= "x"`, 3],
    ['a.yaml', 'job:\n  a:\n\u00a0\u00a0\u00a0\u00a0command: x', 3],
    ['a.yaml', 'job:\n  a:\n    command:\u00a0x', 3],
    ['a.yaml', 'job:\n  a:\n    command:\u202fx\n    count: 2', 3],
    ['a.json', '{"job":\n\u00a0{"a": {"command": "x"}}}', 2],
  ] as const
  for (const [name, text, line] of causes)
    assert.match(errorOf(name, text), new RegExp(`(line |:)${line}\\b.* no-break space`), text)
  for (const fault of [`${harmless} x`, `${harmless}\ncount = "a\u00a0b"`])
    assert.match(errorOf('a.toml', `[job.a]\ncommand = "x"\n${fault}`), /^(?!.*no-break).+/s)
})

test.run()
