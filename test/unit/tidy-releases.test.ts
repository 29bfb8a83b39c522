/** Only the previous release runs beside this one. So a new release makes these tests list what to delete. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { isTooOld, oldestNeighbour } from '../../src/version.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('tidy: releases')
const root = resolve(import.meta.dirname, '..', '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')

const files = ['docs', 'protocol', 'src', 'actors', 'test', 'benchmarks', 'examples']
  .flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
      join(folder, name),
    ),
  )
  .concat('README.md')
  .filter((path) => /\.(md|tsx?|mts|mjs|py|pl|sh)$/.test(path))
  .filter((path) => !/node_modules|^test\/data\/|tidy-releases/.test(path))
  .map((path) => ({ path, text: read(path) }))

/** The changelog, the stored formats and the migrations. */
const aboutHistory = /^docs\/(CHANGELOG|internals\/formats)\.md$|\/migration(\.ts$|\/)/

/** The lines of a page, or the comments of a program. */
function proseOf({ path, text }): string[] {
  if (path.endsWith('.md')) return text.split('\n')
  return (
    text.match(/\.(py|pl|sh)$/.test(path) ? /(^|\s)#.*/gm : /(^ *\*|\/\*\*|(^| )\/\/) .*/gm) ?? []
  )
}

const tooOld = [...read('docs/CHANGELOG.md').matchAll(/^## (\d+\.\d+\.\d+)/gm)]
  .map(([, release]) => release)
  .filter(isTooOld)

/** Two numbers may be an amount, as in `0.5 cpus`. So they count only after such words. */
const lead = `(?:releases?|Meseta|before|since|until|up to|(?:node|master|agent|scheduler|gateway|server|host|proxy|proxie|broker|command|store|backup)s? of) `
const numbers = new RegExp(
  String.raw`(?<![\w.=@:^~/-])\d+\.\d+\.\d+(?!\.?\d)|(?<=${lead})\d+\.\d+(?!\.?\d|, \d| ?(?:%|(?:m?s|cpus?|[KMG]i?B)\b))`,
  'gi',
)

/** Other programs have such versions too. */
const ofOtherProgram = /\b(CNI|dpark\)|pymesos|Twister2) \d[\d.]*/g

function namesOldRelease(line: string): boolean {
  const found = line.replace(ofOtherProgram, '').match(numbers) ?? []
  return found.some((each) => tooOld.includes(each) || tooOld.includes(`${each}.0`))
}

test('a release is told from an amount, an address and the version of another program', () => {
  for (const line of [
    'Absent up to 0.4.0.',
    'Before 0.5 it had none',
    'a scheduler of 0.8 keeps it',
  ])
    assert.ok(namesOldRelease(line), line)
  for (const line of [
    'a share of 0.4',
    'up to 0.5 cpus',
    '10.0.4.0/24',
    'CNI 0.4.0',
    oldestNeighbour,
  ])
    assert.not.ok(namesOldRelease(line), line)
})

test('no page and no comment names a release before the previous one', () => {
  const found = files
    .filter(({ path }) => !aboutHistory.test(path))
    .flatMap((file) =>
      proseOf(file)
        .filter(namesOldRelease)
        .map((line) => `${file.path}: ${line.trim()}`),
    )
  assert.equal(found, [], 'Delete what only that release needs. Stored data belongs in formats.md.')
})

test('every COMPAT mark names the previous release, and says what that needs', () => {
  const mark = `COMPAT(${oldestNeighbour}): `
  const others = files
    .filter(({ path }) => !path.endsWith('.md'))
    .flatMap(({ path, text }) =>
      (text.match(/\bCOMPAT[(: ].*/g) ?? [])
        .filter((line) => !line.startsWith(mark))
        .map((line) => `${path}: ${line}`),
    )
  assert.equal(others, [], `Delete the code for earlier releases. A mark begins with ${mark}`)
})

test.run()
