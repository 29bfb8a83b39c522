import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { loadModule } from '../../../src/host/node/modules.ts'
import { nodeModule, Type } from '../../../src/runtime/library.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('modules')

test('the default export of the CommonJS that tsc writes is found', async () => {
  const path = join(temporaryDirectory('module'), 'greeter.cjs')
  const options = Type.Object({})
  globalThis.greeter = nodeModule({
    name: 'greeter',
    summary: 'Greets.',
    options,
    children: () => [],
  })
  const marker = 'Object.defineProperty(exports, "__esModule", { value: true })'
  writeFileSync(path, `${marker}\nexports.default = globalThis.greeter\n`)
  assert.is((await loadModule(path)).name, 'greeter')
})

test.run()
