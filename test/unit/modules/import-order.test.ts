import { packModule as pack } from '../../support/packed-module.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('imports that run in another order than they are written')

const files = {
  'node_modules/settings/package.json': '{}',
  'node_modules/settings/index.js': `process.env.DATABASE = 'production'`,
  'node_modules/client/package.json': '{ "type": "module", "main": "index.js" }',
  'node_modules/client/index.js': `console.log(process.env.DATABASE ?? 'scratch')`,
  'node_modules/older/package.json': '{}',
  'node_modules/older/index.js': `console.log(process.env.DATABASE ?? 'scratch')`,
  'setup.ts': `process.env.DATABASE = 'production'\nexport const name: string = 'shop'`,
  'plain.ts': 'export enum Size { small }\nexport const twice = (size: Size) => 2 * size',
  'store.ts': `import 'client'`,
}
const including = (code: string, names = '"client", "older"') =>
  pack('main.ts', { ...files, 'main.ts': `${code}\nexport {}` }, `module_include = [${names}]`)

test('a package of module_include that overtakes an import is named, with a remedy', async () => {
  for (const [code, earlier, names] of [
    [`import 'settings'\nimport 'client'`, 'settings'],
    [`import 'settings'\nimport 'client'`, 'settings', '"settings", "client"'],
    [`export { name } from 'DOT/setup'\nimport 'DOT/store'`, 'setup.ts'],
    [`import 'settings'\nawait import('DOT/store')`, 'settings'],
  ] as const) {
    const { said, run } = await including(code, names)
    assert.match(said, new RegExp(`loads client before ${earlier}, .*await import\\("client"\\)`))
    assert.is(run(), 'scratch')
  }
})

test('there is no warning if the order holds, or cannot matter', async () => {
  for (const [code, printed] of [
    [`import 'settings'\nawait import('client')`, 'production'],
    [`import 'settings'\nimport 'older'`, 'production'],
    [`import 'client'\nimport 'settings'\nimport 'DOT/store'`, 'scratch'],
    [`export * from 'DOT/plain'\nimport 'client'`, 'scratch'],
  ] as const) {
    const { said, run } = await including(code)
    assert.equal([run(), said.includes('warning')], [printed, false], code)
  }
})

async function saidOf(code: string, module = 'CommonJS', type = 'commonjs') {
  const { said } = await pack('main.ts', {
    ...files,
    'package.json': JSON.stringify({ type }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { module } }),
    'main.ts': code,
  })
  return said
}

const late = `interface Shop {}\n\nprocess.env.TZ = 'UTC'\n// Then the rest.\nimport 'DOT/setup'`

test('a statement before an import is named with its line if tsc would write CommonJS', async () => {
  const expected = /^warning: \S+main.ts:3: .*"\.\/setup" in line 5.*a file of its own/
  assert.match(await saidOf(late), expected)
  assert.match(await saidOf(`${late}\nimport 'settings'`, 'NodeNext'), expected)
  assert.is(await saidOf(late, 'NodeNext', 'module'), '')
  assert.is(await saidOf(late, 'ESNext'), '')
})

test('declarations, types and the modules of Node need no such warning', async () => {
  for (const code of [
    `enum Size { small }\nconst limit = 1, log = () => console.log()\nclass Till {}\nimport 'DOT/setup'`,
    `console.log()\nimport { Size } from 'DOT/plain'\nexport let size: Size`,
    `console.log()\nimport 'node:fs'\nimport 'meseta/runtime'`,
  ])
    assert.is(await saidOf(code), '', code)
})

test.run()
