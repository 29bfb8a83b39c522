import { packModule as pack } from '../../support/packed-module.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the ways in which code names what it needs')

const head = `import { readFileSync } from 'node:fs'
  import nodeModule, { createRequire, createRequire as requireFrom } from 'node:module'
  import path, { dirname, join } from 'node:path'
  import { fileURLToPath } from 'node:url'
  `
const rates = {
  'node_modules/rates/package.json': '{}',
  'node_modules/rates/index.js': 'exports.vat = 19',
}
const main = (code: string) => ({ 'main.mjs': head + code })

test('a package is sent for each spelling of createRequire', async () => {
  for (const code of [
    `createRequire(import.meta.url)('rates')`,
    'requireFrom(import.meta.filename)(`rates`)',
    `nodeModule.createRequire(import.meta.url)('rates/index.js')`,
    `(await import('node:module')).createRequire(import.meta.url)('rates')`,
    `(({ createRequire: make }) => make(import.meta.url)('rates'))(nodeModule)`,
    `(() => { let load; load = createRequire(import.meta.url); const name = 'rates'; return load(name) })()`,
    `{ vat: readFileSync(createRequire(import.meta.url).resolve('rates'), 'utf8').slice(-2) }`,
    `createRequire(import.meta.url)('DOT/own.cjs')`,
  ]) {
    const files = { ...main(`console.log((${code}).vat)`), ...rates }
    const { run, said } = await pack('main.mjs', {
      ...files,
      'own.cjs': `module.exports = require('rates')`,
    })
    assert.is(run(), '19', code)
    assert.not.match(said, 'warning', code)
  }
})

test('so is one that another package loads in that way, in a bundle or not', async () => {
  const files = {
    ...rates,
    'node_modules/shop/package.json': '{ "main": "index.mjs" }',
    'node_modules/shop/index.mjs': `${head}console.log(createRequire(import.meta.url)('rates').vat)`,
  }
  for (const code of [`import 'shop'`, `createRequire(import.meta.url)('shop')`])
    assert.is((await pack('main.mjs', { ...files, ...main(code) })).run(), '19', code)
})

test('a load that the code may do without, or that cannot be followed, gets a warning', async () => {
  const lazy = {
    'node_modules/shop/package.json': '{ "main": "index.mjs" }',
    'node_modules/shop/index.mjs': `${head}export const vat = () => createRequire(import.meta.url)('rates')`,
  }
  for (const [code, expected] of [
    [
      `try { createRequire(import.meta.url)('rates') } catch {}`,
      /package rates, which main.mjs tries to load/,
    ],
    [`createRequire('/opt/shop/')('rates')`, /package rates, which main.mjs tries to load/],
    ['createRequire(import.meta.url)(process.argv[2])', /computed name in main.mjs/],
    ['class Shop { load = createRequire(import.meta.url) }', /computed name in main.mjs/],
    ['const { resolve } = createRequire(import.meta.url)', /computed name in main.mjs/],
    [`createRequire(new URL('../a.js', import.meta.url))('DOT/b.json')`, /computed name in main/],
    ['export const load = createRequire(import.meta.url)', /computed name in main.mjs/],
    [`export { vat } from 'shop'`, /package shop may load rates/],
  ] as const) {
    const { said, paths } = await pack('main.mjs', { ...rates, ...lazy, ...main(code) })
    assert.match(said, expected)
    assert.not.match(paths.join(), 'rates')
  }
})

test('a file is sent if a variable in a function names it, or if the code asks for its path', async () => {
  for (const code of [
    `(async () => { const name = 'DOT/vat.cjs'; console.log((await import(name)).vat) })()`,
    `(() => { const name = 'DOT/vat.cjs'; console.log(require(name).vat) })()`,
    `require.resolve('DOT/vat.cjs'); console.log(require('DOT/vat.cjs').vat)`,
  ]) {
    const { run, said } = await pack('main.ts', { 'main.ts': code, 'vat.cjs': 'exports.vat = 19' })
    assert.is(run(), '19', code)
    assert.not.match(said, 'warning', code)
  }
})

test('a file is sent for each spelling of a constant path, with and without a bundle', async () => {
  for (const bundled of ['', `import 'rates'\n`])
    for (const path of [
      `join(import.meta.dirname, 'data', 'prices.csv')`,
      `path.resolve(here, 'DOT/data/' + name)`,
      `\`\${here}/data/\${name}\``,
      `new URL('data/prices.csv', import.meta.url).pathname`,
    ]) {
      const { run, said } = await pack('main.mjs', {
        ...rates,
        ...main(`${bundled}const here = dirname(fileURLToPath(import.meta.url)), name = 'prices.csv'
          console.log(\`price \${readFileSync(${path}, 'utf8')}\`)`),
        'data/prices.csv': '900',
      })
      assert.is(run(), 'price 900', path)
      assert.not.match(said, 'warning', path)
    }
})

test('a module with a constant path is sent with its packages', async () => {
  for (const path of [
    `join(import.meta.dirname, 'a.mjs')`,
    `new URL('a.mjs', import.meta.url).href`,
  ]) {
    const plugin = `import rates from 'rates'\nconsole.log(rates.vat)`
    const files = { ...rates, ...main(`await import(${path})`), 'a.mjs': plugin }
    assert.is((await pack('main.mjs', files)).run(), '19', path)
  }
})

test('a path in a message, or one whose absence is caught, is named but not sent', async () => {
  const path = `join(import.meta.dirname, 'notes.txt')`
  for (const code of [
    `console.log(\`see \${${path}}\`)`,
    `try { console.log(\`a \${readFileSync(${path})}\`) } catch {}`,
  ]) {
    const { paths, said } = await pack('main.mjs', { ...main(code), 'notes.txt': '' })
    assert.equal(paths, ['main.mjs'])
    assert.match(said, /does not get \S+notes.txt, which its code may open/)
  }
})

test('none of these spellings sends a private file, also not through another file', async () => {
  const files = {
    '.gitignore': 'local.cjs',
    '.env': 'KEY=1',
    'secrets.json': '{}',
    'local.cjs': '',
    'settings.cjs': `require('DOT/secrets.json')`,
  }
  for (const [code, name] of [
    [`console.log(\`a \${readFileSync(join(import.meta.dirname, '.env'))}\`)`, '.env'],
    [`createRequire(import.meta.url)('DOT/secrets.json')`, 'secrets.json'],
    [`createRequire(import.meta.url)('DOT/local.cjs')`, 'local.cjs'],
    [`createRequire(import.meta.url)('DOT/settings.cjs')`, 'secrets.json'],
  ] as const) {
    const { paths, said } = await pack('main.mjs', { ...files, ...main(code) })
    assert.equal(paths, ['main.mjs'], code)
    assert.match(said, new RegExp(`does not get .*${name}.*use secrets`))
  }
})

test('nor does a file with a decorated parameter', async () => {
  const { paths, said } = await pack('main.ts', {
    '.gitignore': 'local.cjs',
    'local.cjs': '',
    'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
    'main.ts': `${head}export class Till { constructor(@Object name: string) {} }
      const load = createRequire(import.meta.url)
      load('DOT/local.cjs')`,
  })
  assert.equal(paths, ['main.ts.mjs', 'main.ts.mjs.map'])
  assert.match(said, /does not get \S+local.cjs, .*ignored by git/)
})

test('nor does a worker, until the document includes it', async () => {
  const files = {
    '.gitignore': 'built',
    'built/work.mjs': `console.log('works')`,
    ...main(`import { Worker } from 'node:worker_threads'
      new Worker(join(import.meta.dirname, 'built', 'work.mjs'))`),
  }
  const { paths, said } = await pack('main.mjs', files)
  assert.equal(paths, ['main.mjs'])
  assert.match(said, /does not get \S+work.mjs, .*ignored by git.*module_include/)
  assert.is((await pack('main.mjs', files, 'module_include = ["./built"]')).run(), 'works')
})

test('a file that cannot be read is named, and the others are still traced', async () => {
  const files = {
    ...rates,
    ...main(`const load = createRequire(import.meta.url)
      console.log(load('rates').vat, typeof (() => load('typed')))`),
    'plugins/a.ts': '\nlet a: = 1',
    'plugins/b.js': 'let = = 1',
    'node_modules/typed/package.json': '{}',
    'node_modules/typed/index.js': 'let a: number',
  }
  const { said, run } = await pack('main.mjs', files, 'module_include = ["./plugins"]')
  for (const name of ['a.ts needs: .*line 2', 'b.js needs', 'typed/index.js needs'])
    assert.match(said, new RegExp(`warning: cannot find out what \\S+${name}.*module_include`))
  assert.is(run(), '19 function')
})

test.run()
