/** Each export is a promise for the next release, so none is made by accident. */
import { readFileSync } from 'node:fs'
import { entryPoints } from '../support/offered.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('exports')

const page = (name) =>
  readFileSync(new URL(`../../docs/reference/${name}`, import.meta.url), 'utf8')
const exported = entryPoints().flatMap((line) => {
  const [kind, entry, name] = line.split(' ')
  return kind === 'export' ? { entry, name } : []
})

test('the manual names every export', () => {
  const words = new Set(`${page('exports.md')} ${page('sdk.md')}`.match(/\w+/g))
  assert.ok(exported.some(({ name }) => name === 'parsePid'))
  assert.equal(
    exported.filter(({ name }) => !words.has(name)),
    [],
    'Remove these, or add them to docs/reference/exports.md.',
  )
})

test('every type that the list of exports names is exported', () => {
  const names = new Set(exported.map(({ name }) => name))
  const listed = page('exports.md').match(/(?<=`)[A-Z]\w+(?=`)/g)
  assert.equal(
    listed.filter((name) => !names.has(name)),
    [],
  )
})

test.run()
