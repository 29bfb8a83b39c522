/** The allocator and the placement decide similar things, so a reader of both must not meet two types with one name. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { assert, suite } from '../support/suite.ts'

const test = suite('tidy: vocabulary')
const root = resolve(import.meta.dirname, '..', '..')

const declaration = /^export (?:abstract )?(?:type|interface|class) (\w+)/gm

function exportedTypesIn(folder: string) {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => join(folder, name))
    .flatMap((path) =>
      [...readFileSync(join(root, path), 'utf8').matchAll(declaration)].map(([, name]) => ({
        name,
        path,
      })),
    )
}

test('no two exported types of the allocator and the placement have the same name', () => {
  const types = ['actors/allocator', 'actors/scheduler/placement'].map(exportedTypesIn)
  for (const ofFolder of types) assert.ok(ofFolder.length > 30, `${ofFolder.length} types`)
  const duplicates = [...Map.groupBy(types.flat(), ({ name }) => name)]
    .filter(([, same]) => same.length > 1)
    .map(([name, same]) => `${name}: ${same.map(({ path }) => path).join(', ')}`)
  assert.equal(duplicates, [])
})

test.run()
