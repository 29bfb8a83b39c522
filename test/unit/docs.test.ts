import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import * as scheduler from '../../protocol/scheduler/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('docs')
const root = resolve(import.meta.dirname, '..', '..')
const manual = filesIn('docs').filter((path) => path.endsWith('.md'))
const code = ['protocol', 'src', 'actors', 'examples', 'benchmarks'].flatMap(filesIn)
const pages = ['README.md', ...manual, ...code.filter((path) => path.endsWith('.md'))]

function filesIn(folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => statSync(join(root, path)).isFile())
}

function read(path: string): string {
  return readFileSync(join(root, path), 'utf8')
}

/** The fenced blocks of one language. */
function blocks(page: string, language: string): string[] {
  return [...read(page).matchAll(/^```([^\n]*)\n(.*?)^```/gms)]
    .filter(([, tag]) => tag === language)
    .map(([, , body]) => body ?? '')
}

/** The page without its fenced blocks. */
function prose(page: string): string {
  return read(page).replaceAll(/^ *```.*?^ *```/gms, '')
}

/** The targets of the page's links within the repository. */
function links(page: string): Array<{ path: string; anchor: string | undefined }> {
  return [...prose(page).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)].map(
    ([, file, anchor]) => ({ path: file ? join(page, '..', file) : page, anchor }),
  )
}

/** The anchors of the page's headings, as GitHub derives them. */
function anchors(page: string): string[] {
  return [...prose(page).matchAll(/^#+ (.*)/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )
}

test('every JSON call and event in the guides is valid', () => {
  const calls = pages.flatMap((page) => blocks(page, 'json'))
  assert.ok(calls.length >= 3, 'the guides show calls')
  for (const text of calls) {
    const call = JSON.parse(text)
    const checked = (call.type === 'OFFERS' ? scheduler.validateEvent : scheduler.validateCall)(
      call,
    )
    assert.ok(checked.ok, `${text}\n${JSON.stringify(checked)}`)
  }
})

test('the TypeScript of the guide to frameworks comes from a tested example', () => {
  const examples = readdirSync(join(root, 'examples'))
    .filter((name) => name.endsWith('.mts'))
    .map((name) => readFileSync(join(root, 'examples', name), 'utf8'))
  const shown = blocks('docs/develop/frameworks.md', 'ts')
  assert.ok(shown.length >= 2, 'the guide shows code')
  for (const text of shown) {
    assert.ok(
      examples.some((example) => example.includes(text)),
      text,
    )
  }
})

test('every link leads to a file, and to a heading in it', () => {
  const broken = pages.flatMap((page) =>
    links(page)
      .filter(
        ({ path, anchor }) =>
          !existsSync(join(root, path)) ||
          (anchor !== undefined && !anchors(path).includes(anchor)),
      )
      .map(({ path, anchor = '' }) => `${page} links to ${path}#${anchor}`),
  )
  assert.equal(broken, [])
})

test('the index lists every page of the manual', () => {
  const listed = ['docs/README.md', ...links('docs/README.md').map(({ path }) => path)]
  // The command reference lists its own pages.
  listed.push(
    ...links('docs/reference/command.md')
      .map(({ path }) => path)
      .filter((path) => path.includes('/commands/')),
  )
  assert.equal(
    manual.filter((page) => !listed.includes(page)),
    [],
  )
})

test('every page that the source, an example or another page names exists', () => {
  const named = [...code, ...pages].flatMap((file) =>
    [...read(file).matchAll(/\bdocs\/[\w/-]+\.md\b/g)].map(([page]) => ({ file, page })),
  )
  assert.ok(named.length > 50, 'the source names pages')
  assert.equal(
    named.filter(({ page }) => !manual.includes(page)),
    [],
  )
})

test('every row of a table has as many cells as its head, because Markdown drops the others', () => {
  const cells = (row: string) => row.split(/(?<!\\)\|/).length
  const broken = pages.flatMap((page) =>
    [...prose(page).matchAll(/(?:^\|.*\n)+/gm)].flatMap(([table]) => {
      const [head = '', rule = '', ...rows] = table.trimEnd().split('\n')
      const wrong = [rule, ...rows].filter((row) => cells(row) !== cells(head))
      // A blank line within a table leaves rows without a head.
      if (!/^\|[-:| ]+$/.test(rule)) wrong.push(head)
      return wrong.map((row) => `${page}: ${row}`)
    }),
  )
  assert.equal(broken, [])
})

test('every file and folder of the source that a page names exists', () => {
  const missing = pages.flatMap((page) =>
    [...read(page).matchAll(/`((?:examples|benchmarks|src|actors|protocol|test)\/[\w./-]*)`/g)]
      .filter(
        ([, path = '']) =>
          ![root, join(root, page, '..')].some((from) => existsSync(join(from, path))),
      )
      .map(([, path]) => `${page} names ${path}`),
  )
  assert.equal(missing, [])
})

test.run()
