/** The field `files`: its forms, its sources, and the variables in them. */
import { chmodSync, mkdirSync, symlinkSync, truncateSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pack } from '../../../protocol/encoding/codec.ts'
import { unpackEntries } from '../../../protocol/work/task-files.ts'
import { packFiles } from '../../../src/submit/local-files.ts'
import { withSourcesFrom } from '../../../src/workloads/sources.ts'
import { service } from '../../../src/workloads/spec.ts'
import { substituteAll } from '../../../src/workloads/substitution.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('files of a task')

const read = (files, more = {}) => service.read({ command: 'true', files, ...more })

function packed(directory, files, more = {}) {
  return packFiles(withSourcesFrom({ service: { web: read(files, more).value } }, directory))
}

test('equal files are written alike, and can be read again', () => {
  const { value } = read({
    './conf//a/': { source: './a', substitute: false },
    b: { content: '', executable: true },
  })
  assert.equal(value.files, { 'conf/a': './a', b: { content: '', executable: true } })
  assert.equal(service.read(value).value, value)
})

for (const [files, more, problem] of [
  [{ '../a': './a' }, {}, 'must be inside the sandbox'],
  [{ './': './a' }, {}, 'must name a file or a folder'],
  [{ stdout: './a' }, {}, 'would replace the output'],
  [{ a: './a', './a': './b' }, {}, 'is the second entry for a'],
  [{ a: { source: './a', content: 'a' } }, {}, 'needs one of source and content'],
  [{ '/etc/a': './a' }, {}, 'has files at /etc/a, but no image'],
  [{ 'run/a': './a' }, { secrets: { 'run/a': 'a' } }, 'in both files and secrets'],
  [{ 'data/a': './a' }, { storage: 1 }, 'would be written into its data'],
  [{ 'srv/a': './a' }, { volumes: ['/srv:srv'] }, 'would be written into its data'],
] as const) {
  test(`${JSON.stringify({ files, ...more })} is refused`, () => {
    assert.match(read(files, more).error[0].problem, problem)
  })
}

test('an address depends on contents and execute bits, and not on times or the name of the source', async () => {
  const directory = temporaryDirectory('files')
  const address = async (source) =>
    (await packed(directory, { app: source })).documents.service.web.files.app
  for (const name of ['one', 'two']) {
    mkdirSync(join(directory, name, 'empty'), { recursive: true })
    writeFileSync(join(directory, name, 'run'), 'true')
  }
  utimesSync(join(directory, 'two/run'), 1, 1)
  chmodSync(join(directory, 'two/run'), 0o600)
  assert.is(await address('one'), await address('two'))
  chmodSync(join(directory, 'two/run'), 0o700)
  assert.is.not(await address('one'), await address('two'))
})

test('all sources that cannot be used are named at once', async () => {
  const directory = temporaryDirectory('files')
  mkdirSync(join(directory, 'loop'))
  symlinkSync('.', join(directory, 'loop/self'))
  writeFileSync(join(directory, 'app.conf'), 'a\nport $PORT \u0024{PORT_HTPP}')
  writeFileSync(join(directory, 'large'), '')
  truncateSync(join(directory, 'large'), 8 * 1024 * 1024)
  const files = { a: 'absent', b: 'loop', c: { source: 'app.conf', substitute: true }, d: 'large' }
  const expected = [
    'files.a: .*/absent does not exist',
    'files.b: .*/loop/self is a link to a folder above it',
    'files.c: .*/app.conf:2: the task has no variable PORT_HTPP; did you mean PORT_HTTP\\?',
    'files.d: .*/large exceeds the limit of 8 MiB',
  ]
  assert.match(
    await packed(directory, files, { ports: ['http'] }).catch(String),
    new RegExp(expected.join('\n.*')),
  )
})

test('an agent accepts no entry that leads out of its folder', () => {
  const data = new Uint8Array()
  for (const path of ['..', '../a', '/a', 'a/b', '.', '', 'file/a', 'file'])
    assert.not(unpackEntries(pack([{ path: '' }, { path: 'file', data }, { path, data }])).ok, path)
  assert.ok(unpackEntries(pack([{ path: '' }, { path: 'a' }, { path: 'a/b', data }])).ok)
})

/** `%` stands for the dollar sign. */
function substituted(text, encoding = 'utf8') {
  const values = new Map([
    ['A', 'é$&'],
    ['EMPTY', ''],
  ])
  const data = Buffer.from(text.replaceAll('%', '$'), encoding)
  const done = substituteAll([{ path: '', data }], {
    names: [],
    valueOf: (name) => values.get(name),
  })
  return done.ok ? Buffer.from(done.value[0].data).toString() : done.error
}

test('only names in braces are replaced', () => {
  assert.is(substituted('ü %{A} %A %% %1\r\n'), 'ü é$& $A $$ $1\r\n')
  assert.is(substituted('%{B:-ü} %{EMPTY:-b} %{A:-c} <%{EMPTY}%{B:-}>'), 'ü b é$& <>')
  assert.is(substituted('%%{B}'), '\u0024{B}')
})

test('whatever else begins with a brace is an error with its line', () => {
  assert.match(substituted('\n\n%{B}'), /^:3: the task has no variable B/)
  for (const text of ['%{A', '%{}', '%{A-b}', '%{a.b}', '%{B:-%{A}}'])
    assert.match(substituted(text), /^:1: .* must begin /)
  assert.match(substituted('%{A}', 'utf16le'), 'save the file as UTF-8')
})

test.run()
