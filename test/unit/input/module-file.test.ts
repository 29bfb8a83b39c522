import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { findModuleFile, importDefault } from '../../../src/modules/find.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('modules that options name')

test("a path is relative to the user's directory, and packages are found from there too", async () => {
  const here = temporaryDirectory('modules')
  const write = (path: string, value: string) => {
    mkdirSync(join(here, path, '..'), { recursive: true })
    writeFileSync(join(here, path), `export default '${value}'`)
  }
  write('policy.mjs', 'file')
  write('folder/index.mjs', 'folder')
  write('node_modules/own-policy/index.mjs', 'package')
  const manifest = { name: 'own-policy', exports: './index.mjs' }
  writeFileSync(join(here, 'node_modules/own-policy/package.json'), JSON.stringify(manifest))
  const names = {
    './policy.mjs': 'file',
    'policy.mjs': 'file',
    [join(here, 'policy.mjs')]: 'file',
    [pathToFileURL(join(here, 'policy.mjs')).href]: 'file',
    './folder': 'folder',
    'own-policy': 'package',
  }
  for (const [name, value] of Object.entries(names)) {
    assert.is(await importDefault(name, here), value, name)
  }
  assert.is(findModuleFile('./missing.mjs', here), undefined)
  await importDefault('./missing.mjs', here).then(
    () => assert.unreachable('there is no such module'),
    ({ message }: Error) => assert.match(message, /missing\.mjs/),
  )
})

test.run()
