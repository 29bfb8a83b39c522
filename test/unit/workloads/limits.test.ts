/** Documents that are too large or too deep, and the encodings of their files. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readWork } from '../../../src/submit/reading.ts'
import { readFile } from '../../../src/workloads/files.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('limits of documents')

function errorOf(name: string, text: string | Uint8Array): string {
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

test('a document reads the same with a byte-order mark, in UTF-16 and with CRLF', () => {
  const documents = {
    'a.toml': '[job.a]\ncommand = """\necho Zürich\n"""\n',
    'a.yaml': 'job:\n  a:\n    command: |\n      echo Zürich\n',
    'a.json': '// Jobs\n{"job": {"a": {\n/* one\nline */ "command": "echo Zürich\\n",\n},},}\n',
  }
  for (const [name, text] of Object.entries(documents)) {
    const marked = `\ufeff${text.replaceAll('\n', '\r\n')}`
    const utf16 = Buffer.from(marked, 'utf16le')
    for (const bytes of [text, marked, utf16, Buffer.from(utf16).swap16()])
      assert.is(
        readFile(name, Buffer.from(bytes)).value.content.job.a.command,
        'echo Zürich\n',
        name,
      )
    const refusal = errorOf(name, Buffer.from(text, 'latin1'))
    assert.match(refusal, new RegExp(`${name}.* not utf-8 text; save the file as UTF-8`))
  }
})

test('comments in JSON do not move the line of an error', () => {
  const text = '// a\n/* b\n c */ {"job": {"a": { // d\n"command": "x", /* e */\n"count": "many"}}}'
  assert.match(errorOf('a.json', text), /^a\.json:5: job\.a\.count /)
})

test.run()
