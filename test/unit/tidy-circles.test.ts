/**
 * Inside a component imports run one way, too: a file can then be read, tested and moved with what is below it.
 * That includes the imports of types.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { assert, suite } from '../support/suite.ts'

const test = suite('tidy: circles')
const root = resolve(import.meta.dirname, '..', '..')

/** Path -> text, of all files of the product. */
const files = new Map(
  ['actors', 'src', 'protocol']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    )
    .filter((path) => /\.tsx?$/.test(path))
    .map((path) => [path, readFileSync(join(root, path), 'utf8')]),
)

/** Paths that a file imports from or exports from. */
function importsOf(path: string): string[] {
  const text = files.get(path) ?? ''
  const statements = text.matchAll(/^(?:import|export) [^'"]*?['"](\.{1,2}\/[^'"]+)['"]/gm)
  return [...statements].map(([, specifier = '']) => join(path, '..', specifier))
}

test('no import leads back to its file', () => {
  const done = new Set<string>()
  const walk = (path: string, way: readonly string[]): void => {
    const from = way.indexOf(path)
    assert.is(from, -1, `a circle: ${[...way.slice(from), path].join('\n  imports ')}`)
    if (done.has(path)) return
    for (const target of importsOf(path)) walk(target, [...way, path])
    done.add(path)
  }
  for (const path of files.keys()) walk(path, [])
  assert.ok(done.size > 900, `${done.size} files`)
})

test("the master's books are written in their own folder only", () => {
  const writers = [...files.keys()].filter((path) =>
    importsOf(path).includes('actors/master/books/write.ts'),
  )
  assert.ok(writers.length > 5, `${writers.length} files`)
  for (const path of writers) assert.match(path, /^actors\/master\/books\//)
})

test.run()
