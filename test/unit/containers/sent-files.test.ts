/** Files that a document sends into its storage, beside what tasks write there. */
import * as fs from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { copySentFiles } from '../../../src/containers/volumes/sent-files.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('sent files in storage')

type Files = Record<string, string>

function write(folder: string, files: Files): string {
  for (const [path, content] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(folder, path)), { recursive: true })
    fs.writeFileSync(join(folder, path), content)
  }
  return folder
}

function send(volume: string, files: Files, subpath?: string): string[] {
  const from = write(temporaryDirectory('sent'), files)
  return copySentFiles({ volume, subpath, sources: [{ from, to: '' }] })
}

function filesIn(volume: string): Files {
  const paths = fs
    .readdirSync(volume, { recursive: true, withFileTypes: true })
    .filter((each) => each.isFile() && each.name !== '.meseta-files')
    .map(({ parentPath, name }) => join(parentPath, name))
  return Object.fromEntries(
    paths.map((path) => [relative(volume, path), fs.readFileSync(path, 'utf8')]),
  )
}

function volumeWith(files: Files): string {
  const volume = temporaryDirectory('volume')
  send(volume, files)
  return volume
}

test('what a task has written or deleted stays so at the next start', () => {
  const first = { rows: 'sunday', 'old/notes': 'a' }
  const volume = volumeWith(first)
  assert.equal(filesIn(volume), first)
  write(volume, { rows: 'monday', added: 'b' })
  fs.rmSync(join(volume, 'old'), { recursive: true })
  assert.equal(send(volume, first), [])
  assert.equal(filesIn(volume), { rows: 'monday', added: 'b' })
})

test('changes of the source arrive beside the data, and a revert undoes them', () => {
  const first = { rows: 'sunday', 'app.conf': '1' }
  const next = { rows: 'sunday', 'app.conf': '2' }
  const data = { rows: 'monday', 'old/own': 'c' }
  const volume = write(volumeWith(first), data)
  for (const files of [next, first]) {
    assert.equal(send(volume, files), [])
    assert.equal(filesIn(volume), { ...files, ...data })
  }
})

test('a file that is no longer sent stays, except the journal of a database that is', () => {
  const volume = volumeWith({ 'uploads/a': 'a', 'app.db': '1', 'app.db-wal': '1', 'was-file': 'a' })
  assert.equal(send(volume, { 'app.db': '2', 'was-file/b': 'b' }), [])
  assert.equal(filesIn(volume), { 'uploads/a': 'a', 'app.db': '2', 'was-file/b': 'b' })
})

test('a file that both have changed keeps its whole directory as the task has left it', () => {
  const volume = volumeWith({ 'db/index': '1', 'db/log-1': '1', 'main.js': '1' })
  write(volume, { 'db/index': 'own' })
  assert.equal(send(volume, { 'db/index': '2', 'db/log-2': '2', 'main.js': '2' }), ['db/index'])
  assert.equal(filesIn(volume), { 'db/index': 'own', 'db/log-1': '1', 'main.js': '2' })
})

test('a database and its journal never come from different sides', () => {
  for (const [own, sent] of [
    [{ 'app.db-wal': 'own' }, { 'app.db': '2' }],
    [{ 'app.db': 'own' }, { 'app.db': '1', 'app.db-wal': '2' }],
  ] as Array<[Files, Files]>) {
    const volume = write(volumeWith({ 'app.db': '1' }), own)
    send(volume, sent)
    assert.equal(filesIn(volume), { 'app.db': '1', ...own })
  }
})

test('without a valid record, all that exists is data', () => {
  for (const record of ['', '{', '[["../a", "b"], 7]']) {
    const volume = write(temporaryDirectory('volume'), { rows: 'monday', '.meseta-files': record })
    assert.equal(send(volume, { rows: 'sunday' }), ['rows'])
    assert.equal(filesIn(volume), { rows: 'monday' })
  }
})

test("no task's link leads the copy out of its storage", () => {
  const outside = write(temporaryDirectory('outside'), { a: '1' })
  const volume = volumeWith({ 'conf/a': '1' })
  fs.rmSync(join(volume, 'conf'), { recursive: true })
  fs.symlinkSync(outside, join(volume, 'conf'))
  fs.symlinkSync(join(outside, 'a'), join(volume, '.meseta-files.new'))
  send(volume, { 'conf/a': '2', b: '2' })
  send(volume, { 'conf/a': '1', 'conf/new': '2' })
  assert.throws(() => send(volume, { a: '3' }, 'conf'), /leads through a link/)
  assert.equal(filesIn(outside), { a: '1' })
})

test.run()
