/** docs/reference/sdk.md is written by hand, so these tests compare it with the source. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import * as sdk from '../../src/framework/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('SDK reference')
const root = resolve(import.meta.dirname, '..', '..')
const folder = join(root, 'src', 'framework')
const page = readFileSync(join(root, 'docs', 'reference', 'sdk.md'), 'utf8')
const source = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts'))
  .map((name) => readFileSync(join(folder, name), 'utf8'))
  .join('\n')
/** The text below each third-level heading. */
const sections = new Map(
  [...page.matchAll(/^### (\w+)\n(.*?)(?=^##|(?![\s\S]))/gms)].map(([, name = '', text = '']) => [
    name,
    text,
  ]),
)

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, name = '']) => name)
}

/** The public members that a class or interface declares itself; undefined for other names. */
function membersOf(name: string): string[] | undefined {
  if (name === 'operations') return Object.keys(sdk.operations)
  const declaration = new RegExp(`^export (?:class|interface) ${name}\\b.*\\{\\n([^]*?)^\\}`, 'm')
  const body = declaration.exec(source)?.[1]
  if (body === undefined) return undefined
  const members = captures(body, /^ {2}(?:readonly |get |async )*(\w+)\??[(:<]/gm)
  return members.filter((member) => member !== 'constructor')
}

test('it names every export', () => {
  const types = captures(readFileSync(join(folder, 'index.ts'), 'utf8'), /\btype (?:\{ )?(\w+)/g)
  assert.ok(types.includes('SchedulerOptions'))
  const missing = [...Object.keys(sdk), ...types].filter(
    (name) => !sections.has(name) && !new RegExp(`\`[^\`\\n]*\\b${name}\\b`).test(page),
  )
  assert.equal(missing, [])
})

test('the section of a class or interface has all of its members, and no others', () => {
  assert.ok(membersOf('Driver')?.includes('launch'))
  for (const [name, text] of sections) {
    const members = membersOf(name)
    if (members === undefined) {
      assert.ok(name in sdk, `${name} is not exported`)
      continue
    }
    const named = captures(text, /`(\w+)/g)
    const listed = captures(text, /^\| (`.*?) \|/gm).flatMap((cell) => captures(cell, /`(\w+)/g))
    // A group inherits these from `Request`.
    const inherited = name === 'TaskGroup' ? ['volumes', 'publish'] : []
    assert.equal(
      {
        missing: members.filter((member) => !named.includes(member)),
        unknown: listed.filter((member) => ![...members, ...inherited].includes(member)),
      },
      { missing: [], unknown: [] },
      name,
    )
  }
})

test.run()
