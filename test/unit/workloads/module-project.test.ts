import { withFileChanges } from '../../../src/submit/file-changes.ts'
import { packModule as pack } from '../../support/packed-module.ts'
import { type Files, ordinaryProject, ordinaryReport, padFromPnpm } from '../../support/project.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('a project as the module of a document')

const refusal = (module: string, files: Files) => pack(module, files).then(() => '', String)

test('an ordinary project runs without its folder, and has the same version wherever it lies', async () => {
  const files = {
    ...ordinaryProject,
    'src/main.ts': `import { report } from 'DOT/report'\nexport default console.log(report)`,
  }
  const { run, sha256 } = await pack('src/main.ts', files)
  assert.is(run(), ordinaryReport)
  assert.is((await pack('src/main.ts', files)).sha256, sha256)
})

test('a module that needs no bundle is sent as its own files', async () => {
  const { paths } = await pack('main.ts', {
    ...padFromPnpm,
    'main.ts': `import type { Size } from 'DOT/a/types.js'
      import { Named, name } from 'DOT/a'
      import { table } from 'meseta'
      // import 'DOT/private.ts'
      try { await import('pad') } catch {}
      export default [name, table, () => import('absent'), (id) => import(\`DOT/a/\${id}.ts\`)]`,
    'a.ts': 'export interface Named {}\nexport const name = typeof __dirname',
    'a/types.ts': 'export type Size = 1',
    'private.ts': '',
  })
  assert.equal(paths, ['a/types.ts', 'a.ts', 'main.ts'])
})

test('what Node itself can load is sent as it is', async () => {
  for (const code of [
    `export { default } from 'DOT/settings.json' with { type: 'json' }`,
    `export { key } from '.DOT/from-the-document.mjs'`,
    `export const require = Object, __dirname = require('pad')`,
    `export * from 'DOT/parts/price.js'`,
  ]) {
    const { paths } = await pack('src/main.ts', { ...ordinaryProject, 'src/main.ts': code })
    assert.is(paths[0], 'main.ts', code)
  }
})

test('a bundle keeps a require and a __dirname that its code declares', async () => {
  const { run } = await pack('main.ts', {
    ...padFromPnpm,
    'main.ts': `#!/usr/bin/env node
      import { createRequire } from 'node:module'
      import { pad } from 'pad'
      const require = createRequire(import.meta.url), __dirname = 'own'
      console.log(pad(__dirname), require('./a.json'), (await import(\`DOT/parts/\${__dirname}.ts\`)).b)`,
    'a.json': '1',
    'parts/own.ts': 'export const b: number = 2',
  })
  assert.is(run(), '__own 1 2')
})

test('a bundle takes the idioms of code that is written for the output of tsc', async () => {
  const load = `const load = (name: string) => import(\`DOT/words/\${name}.js\`)`
  const files = { 'words/en.ts': `export const word: string = 'hello'` }
  const { run } = await pack('main.ts', {
    ...files,
    'main.ts': `export ${load}\nconsole.log((await load('en')).word, require.main === module)`,
  })
  assert.is(run(), 'hello false')
  const plain = await pack('main.ts', { ...files, 'main.ts': `export ${load}` })
  assert.match(plain.said, /does not get the folder \S*words/)
})

test('each feature that Node lacks is enough for a bundle', async () => {
  for (const code of [
    `export { Priced } from 'DOT/parts/price.ts'`,
    `export { default } from 'DOT/settings.json'`,
    `export { default } from 'DOT/settings.json' assert { type: 'json' }`,
    `export { cents } from '@/parts/price'`,
    'export default __dirname',
    '@Object export class Till {}',
  ]) {
    const { paths } = await pack('src/main.ts', { ...ordinaryProject, 'src/main.ts': code })
    assert.equal(paths, ['main.ts.mjs', 'main.ts.mjs.map'], code)
  }
})

test('a change shows the lines of a bundle, but not those of its source map', async () => {
  const old = await pack('main.ts', { 'main.ts': 'console.log(__dirname)' })
  const next = await pack('main.ts', { 'main.ts': 'console.log(__dirname, 2)' })
  const documents = { before: old.document, after: next.document }
  const local = [...old.sent, ...next.sent]
  const [code, map] = await withFileChanges({}, 'shop', [{ path: ['files'] }], documents, local)
  assert.match(code.lines.join('\n'), /^\+console.*, 2\)/m)
  assert.equal([map.path, map.lines], [['files', 'module/main.ts.mjs.map'], []])
})

test('CommonJS and workers get their packages too', async () => {
  const files = {
    ...padFromPnpm,
    'main.cjs': `console.log(require('pad').pad('required'))`,
    'main.mjs': `import { Worker } from 'node:worker_threads'\nnew Worker(new URL('./worker.mjs', import.meta.url))`,
    'worker.mjs': `import { pad } from 'pad'\nconsole.log(pad('worker'))`,
  }
  assert.is((await pack('main.cjs', files)).run(), '__required')
  assert.is((await pack('main.mjs', files)).run(), '__worker')
})

test('a native addon is refused by name, unless its package can do without it', async () => {
  const files = {
    'node_modules/fast/package.json': '{}',
    'node_modules/fast/index.js': `require(__dirname + '/build/fast.node')`,
    'node_modules/fast/build/fast.node': '',
    'node_modules/either/package.json': '{ "optionalDependencies": { "fast": "1" } }',
    'node_modules/either/index.js': `try { require('fast') } catch { console.log('slow') }`,
    'fast.ts': `\nimport 'fast'`,
    'either.ts': `import 'either'`,
  }
  assert.match(await refusal('fast.ts', files), /fast.ts:2: fast is a native addon.*folder/)
  assert.is((await pack('either.ts', files)).run(), 'slow')
})

test('a module whose unused branch cannot be bundled is sent as it is', async () => {
  for (const [path, text] of [
    ['binding.gyp', ''],
    ['index.js', `console.log('${'x'.repeat(2 ** 23)}')`],
  ] as const) {
    const { paths } = await pack('main.mjs', {
      'main.mjs': `if (process.env.DEBUG) await import('tool')`,
      'node_modules/tool/package.json': '{}',
      'node_modules/tool/index.js': '',
      [`node_modules/tool/${path}`]: text,
    })
    assert.equal(paths, ['main.mjs'])
  }
})

test('a missing package or wrong syntax is refused with its file and line', async () => {
  assert.match(await refusal('a.ts', { 'a.ts': `import 'pad'` }), /a.ts:1: .*"pad". Install it/)
  assert.match(await refusal('a.ts', { 'a.ts': '\nlet a: = 1' }), 'a.ts:2: Unexpected')
})

test('a folder that is too large goes without Meseta and the tools for development', async () => {
  const { paths, run } = await pack('./app', {
    app: '-> project',
    ...Object.fromEntries(
      Object.entries(padFromPnpm).map(([path, text]) => [`project/${path}`, text]),
    ),
    'project/package.json': '{ "dependencies": { "pad": "1", "meseta": "*" } }',
    'project/index.js': `console.log(require('pad').pad('folder'))`,
    'project/node_modules/meseta/package.json': '{}',
    'project/node_modules/typescript/tsc.js': ' '.repeat(2 ** 23),
  })
  assert.not.match(paths.join(), /meseta|typescript/)
  assert.is(run(), '__folder')
})

test.run()
