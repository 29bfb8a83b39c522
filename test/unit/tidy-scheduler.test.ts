/** The floors that actors/scheduler/README.md draws. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { assert, suite } from '../support/suite.ts'

const test = suite('tidy: scheduler')
const root = resolve(import.meta.dirname, '..', '..', 'actors', 'scheduler')

/** From the bottom. */
const floors = [
  ['core'],
  ['data', 'files', 'logins', 'names', 'secrets'],
  ['placement'],
  ['services', 'jobs'],
  ['transfers', 'adoption', 'migration'],
  ['state.ts'],
  ['api', 'evaluate.ts', 'events.ts'],
  ['leader.ts'],
  ['machine.ts'],
  ['index.ts'],
]

const files = readdirSync(root, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => ({ path, part: partOf(path), text: readFileSync(join(root, path), 'utf8') }))

function partOf(path: string): string {
  return path.split('/')[0] ?? ''
}

function floorOf(part: string): number {
  return floors.findIndex((parts) => parts.includes(part))
}

test('a part imports only those on lower floors', () => {
  for (const { path, part, text } of files) {
    assert.is.not(floorOf(part), -1, `${part} has no floor`)
    for (const [, specifier = ''] of text.matchAll(/ from '(\.[^']+)'/g)) {
      const other = partOf(join(path, '..', specifier))
      if (other === '..' || other === part) continue
      assert.ok(floorOf(other) < floorOf(part), `${path} imports ${specifier}`)
    }
  }
})

test('at most 8 files see the whole state', () => {
  const seeing = files.filter(({ text }) => /\bSchedulerState\b/.test(text)).map(({ path }) => path)
  assert.ok(seeing.includes('state.ts') && seeing.length <= 8, seeing.join(', '))
})

test('only its own part sets a field of a state, or changes one of its tables', () => {
  const states = {
    core: /interface Core\b.*?^}/gms,
    data: /interface (?:DataState|StoredData)\b.*?^}/gms,
    files: /interface FilesState\b.*?^}/gms,
    secrets: /interface SecretsState\b.*?^}/gms,
    placement: /interface PlacementState\b.*?^}/gms,
    services: /interface ServicesState\b.*?^}/gms,
  }
  for (const [owner, pattern] of Object.entries(states)) {
    const declared = files.flatMap(({ text }) => text.match(pattern) ?? []).join('\n')
    const fields = [...declared.matchAll(/^ {2}(?:readonly )?(\w+)\??:/gm)]
      .map(([, field = '']) => field)
      .filter((field) => floorOf(field) === -1 || field === owner)
    assert.ok(fields.length > 0, owner)
    const holder = String.raw`\b(?:state|${owner})\.(?:${fields.join('|')})`
    const change = new RegExp(String.raw`${holder}(?: (?:\?\?)?= |\.(?:set|add|delete|clear)\()`)
    for (const { path, part, text } of files)
      if (part !== owner) assert.not.match(text, change, `${path} changes the state of ${owner}`)
  }
})

test.run()
