import { execFileSync } from 'node:child_process'
import { packModule as pack } from '../../support/packed-module.ts'
import {
  type Files,
  needyPackagesFrom,
  needyReport,
  padFromPnpm,
  project,
  usesNeedyPackages,
} from '../../support/project.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('what a module needs besides its code')

const refusal = (...args: Parameters<typeof pack>) => pack(...args).then(() => '', String)
const reads = (path: string) => `
  import { readFileSync } from 'node:fs'
  import { dirname, join } from 'node:path'
  import { fileURLToPath } from 'node:url'
  const here = dirname(fileURLToPath(import.meta.url))
  console.log(readFileSync(join(here, ${path}), 'utf8'))`

test('packages get the files and modules that they use, from npm and pnpm, and no others', async () => {
  for (const installer of ['npm', 'pnpm'] as const)
    for (const main of ['main.ts', 'src/main.ts']) {
      const code = `${usesNeedyPackages}\nconsole.log(needs)`
      const files = { ...needyPackagesFrom(installer), [main]: code }
      const { run, paths, said, document, sha256 } = await pack(main, files)
      assert.is(run(), needyReport)
      assert.is(document.module, 'module/main.ts.mjs')
      assert.not.match(paths.join(), /debug|unused/)
      assert.match(said, 'for the package engine: engine.wasm')
      assert.not.match(said, 'warning')
      if (main !== 'main.ts') assert.is((await pack(main, files)).sha256, sha256)
    }
})

test('a package that cannot be traced is named, and can be sent whole', async () => {
  const files = {
    ...padFromPnpm,
    'node_modules/plugins/package.json': '{ "dependencies": { "pad": "1" } }',
    'node_modules/plugins/index.js': `Object.assign(exports, { load: (path) => require(path) })`,
    'node_modules/plugins/first.js': `module.exports = require('pad').pad('first')`,
    'main.ts': `import { load } from 'plugins'\nconsole.log(load(['.', 'first'].join('/')))`,
  }
  assert.match((await pack('main.ts', files)).said, /warning.*plugins loads.*module_include/)
  const { run, said, document } = await pack('main.ts', files, 'module_include = ["plugins"]')
  assert.is(run(), '__first')
  assert.not.match(said, 'warning')
  assert.not.ok('module_include' in document)
})

test('a package gets a text that it names, and one that uses require.resolve is named', async () => {
  const { paths, said } = await pack('main.ts', {
    'node_modules/words/package.json': '{}',
    'node_modules/words/index.js': `const here = String(__dirname), open = (name) => here + name
      exports.all = [open('/words.txt'), require('./inlined.json'), require.resolve('./more.txt')]`,
    'node_modules/words/words.txt': '',
    'node_modules/words/more.txt': '',
    'node_modules/words/inlined.json': '1',
    'main.ts': `import 'words'`,
  })
  assert.match(paths.join(), 'words/words.txt')
  assert.not.match(paths.join(), 'inlined.json')
  assert.match(said, /warning.*words finds its files with require.resolve/)
})

test('.gitignore counts without a repository too', async () => {
  const files = {
    '.gitignore': 'mine.*',
    'mine.txt': '',
    'main.ts': `console.log(__dirname + '/mine.txt')`,
  }
  const { said } = await pack('main.ts', files)
  assert.match(said, /mine.txt: it is ignored by git/)
})

test("a package's file that the user's code opens is sent, although git ignores it", async () => {
  const { run } = await pack('main.mjs', {
    '.gitignore': 'node_modules',
    'node_modules/fonts/big.flf': 'big',
    'main.mjs': reads(`'node_modules/fonts/big.flf'`),
  })
  assert.is(run(), 'big')
})

test('a dependency that is only named in a text gets a warning', async () => {
  const { said } = await pack('main.ts', {
    ...needyPackagesFrom('npm'),
    'package.json': '{ "dependencies": { "models": "1", "engine": "1", "pages": "1" } }',
    'main.ts': `import 'models'\nexport const options = { load: 'engine', label: 'models' }`,
  })
  assert.equal(said.match(/(?<=names the package )\w+/g), ['engine'])
})

test('files that do not fit are left out with a warning, and the others are sent', async () => {
  const { said, paths } = await pack('main.ts', {
    ...needyPackagesFrom('npm'),
    'node_modules/engine/engine.wasm': ' '.repeat(2 ** 23),
    'main.ts': usesNeedyPackages.replace('const', 'export const'),
  })
  assert.match(said, /warning.*package engine needs.*8 MiB/)
  assert.match(paths.join(), /main.ts.mjs.map.*serif/)
})

test('a file with a constant path is sent and listed, unless the document has it', async () => {
  const files = {
    'src/main.mjs': reads(`'..', 'motto.txt'`),
    'motto.txt': 'cheap',
    'package.json': '{}',
  }
  const { run, said } = await pack('src/main.mjs', files)
  assert.is(run(), 'cheap')
  assert.match(said, /sends these files besides its code:\n {2}motto.txt\n$/)
  const provided = await pack('src/main.mjs', files, 'files = { "motto.txt" = "./motto.txt" }')
  assert.equal([provided.paths, provided.said], [['main.mjs'], ''])
})

test('a file whose path comes from a parameter or from another file is named', async () => {
  const { said } = await pack('main.mjs', {
    'paths.mjs': 'export const ROOT = import.meta.dirname',
    'main.mjs': `import { ROOT } from 'DOT/paths.mjs'
      const load = (name) => read(join(ROOT, name))
      load('a.txt'), read(join(ROOT, 'pages', page))`,
    'a.txt': '',
    'pages/b.html': '',
    'unused.txt': '',
  })
  assert.match(said, /does not get \S+a.txt, \S+pages.b.html, which its code may open/)
})

test('a module that is too large is refused with its largest file', async () => {
  const files = {
    'main.mjs': `new URL('./model.bin', import.meta.url)`,
    'model.bin': ' '.repeat(9 * 2 ** 20),
  }
  assert.match(await refusal('main.mjs', files), 'largest file is model.bin, with 9.0 MiB')
})

test('a path that means the storage on an agent sends nothing', async () => {
  const files = { 'src/main.mjs': reads(`'../data/rows'`), 'data/rows': '', 'package.json': '{}' }
  const { paths, said } = await pack('src/main.mjs', files, 'storage = "1GB"')
  assert.equal([paths, said], [['main.mjs'], ''])
})

test('a project behind a link keeps its paths', async () => {
  const files = {
    current: '-> release',
    'release/main.mjs': reads(`'a.txt'`),
    'release/a.txt': '',
    'release/views/b.txt': '',
  }
  const { paths } = await pack('current/main.mjs', files, 'module_include = ["./current/views"]')
  assert.equal(paths, ['a.txt', 'main.mjs', 'views/b.txt'])
})

test('a worker in CommonJS gets its packages', async () => {
  const { run } = await pack('main.mjs', {
    ...padFromPnpm,
    'main.mjs': `import { Worker } from 'node:worker_threads'
      const path = new URL('work.cjs', import.meta.url)
      new Worker(path)`,
    'work.cjs': `console.log(require('pad').pad('worker'))`,
  })
  assert.is(run(), '__worker')
})

test('a folder is sent only if the document names it, with what its code imports', async () => {
  const files = {
    ...padFromPnpm,
    'main.mjs': `${reads(`'views', decodeURI('a.txt')`)}
      await import(decodeURI('DOT/views/b.mjs'))`,
    'views/a.txt': 'view',
    'views/b.mjs': `import pad from 'pad'\nconsole.log(pad.pad('b'))`,
  }
  const { said, paths } = await pack('main.mjs', files)
  assert.equal(paths, ['main.mjs'])
  assert.match(
    said,
    /warning.*does not get the folder .*views, which main.mjs uses.*module_include/,
  )
  const included = await pack('main.mjs', files, 'module_include = ["./views"]')
  assert.is(included.run(), 'view\n__b')
  assert.not.match(included.said, 'warning')
})

test('a wrong module_include is refused with what to do', async () => {
  const files = { 'main.mjs': '', 'app/index.mjs': '', 'views/a.txt': '' }
  for (const [module, entry, expected] of [
    ['main.mjs', 'views', /not an installed package.*write .\/views/],
    ['main.mjs', './pages', /pages, which does not exist/],
    ['app', './views', /a folder is sent whole/],
  ] as const)
    assert.match(await refusal(module, files, `module_include = ["${entry}"]`), expected)
})

const privateFiles = {
  '.gitignore': 'notes.txt\ngenerated.mjs\nlocal.*',
  '.env': 'A=1',
  '.env.example': 'A=',
  'server.pem': ['-----BEGIN', 'PRIVATE KEY-----'].join(' '),
  'notes.txt': '',
  'generated.mjs': 'export default 1',
}
const named = ['.env', '.env.example', 'server.pem', 'notes.txt']
const ownPaths = (paths: string[]) => paths.filter((path) => !path.startsWith('main.'))

for (const [main, pathOf] of Object.entries({
  'main.mjs': (name: string) => `new URL('DOT/${name}', import.meta.url)`,
  'main.ts': (name: string) => `__dirname + '/${name}'`,
}))
  test(`the private files that ${main} names stay behind, unless module_include names them`, async () => {
    const files = { ...privateFiles, [main]: `export default [${named.map(pathOf)}]` }
    const { said, paths } = await pack(main, files)
    assert.equal(ownPaths(paths), ['.env.example'])
    assert.match(said, /does not get \S*\.env: it looks like a secret.*module_include/)
    assert.match(said, /does not get \S*notes.txt: it is ignored by git/)
    const included = await pack(main, files, 'module_include = ["./.env"]')
    assert.equal(ownPaths(included.paths), ['.env', '.env.example'])
  })

test('a module that imports a private file is refused, unless module_include names it', async () => {
  const imports = {
    'local.json': `import local from 'DOT/local.json' with { type: 'json' }; export default local`,
    'local.mjs': `import 'DOT/local.mjs'`,
  }
  const local = { 'local.json': '{}', 'local.mjs': `export const password = 'sesame'` }
  for (const [name, code] of Object.entries(imports))
    for (const [main, more] of [
      ['main.mjs', ''],
      ['main.ts', '; console.log(__dirname)'],
    ]) {
      const files = { ...privateFiles, ...local, [main]: code + more }
      const refusal = await pack(main, files).catch(({ message }) => message)
      assert.match(
        refusal,
        new RegExp(`imports \\S*${name}, which is ignored by git.*module_include`),
      )
      await pack(main, files, `module_include = ["./${name}"]`)
    }
})

test('generated code and the output of a build are sent, although git ignores them', async () => {
  const generated = await pack('main.mjs', {
    ...privateFiles,
    'main.mjs': `import 'DOT/generated.mjs'`,
  })
  assert.equal(generated.paths, ['generated.mjs', 'main.mjs'])
  const main = `export default [${named.map((name) => `new URL('DOT/${name}', import.meta.url)`)}]`
  const built = await pack('main.mjs', { ...privateFiles, '.gitignore': '*', 'main.mjs': main })
  assert.equal(ownPaths(built.paths), ['.env.example', 'notes.txt'])
})

test('a folder goes without its private files and its repository', async () => {
  const inApp = Object.entries({ ...privateFiles, 'index.mjs': '' })
  const files = Object.fromEntries(inApp.map(([path, text]) => [`app/${path}`, text]))
  const root = project(files)
  execFileSync('git', ['init', '--quiet', `${root}/app`])
  const sent = ['.env.example', '.gitignore', 'generated.mjs', 'index.mjs']
  const { said, paths } = await pack('app', files, '', root)
  assert.equal(paths, sent)
  assert.match(said, /does not get \S*\.env and 1 more like it: it looks like a secret/)
  assert.equal((await pack('app', files, 'module_include = ["./app/.env"]')).paths, [
    '.env',
    ...sent,
  ])
  const main = await pack('main.mjs', { ...files, 'main.mjs': '' }, 'module_include = ["./app"]')
  assert.equal(
    main.paths.filter((path) => /\.env$|pem|notes/.test(path)),
    ['app/notes.txt'],
  )
})

test('a folder from pnpm keeps the dependencies of its packages', async () => {
  const inApp = (files: Files) =>
    Object.fromEntries(Object.entries(files).map(([path, text]) => [`app/${path}`, text]))
  const files = inApp({ ...padFromPnpm, 'index.js': `console.log(require('pad').pad('folder'))` })
  assert.is((await pack('app', files)).run(), '__folder')
})

test('agents get the settings of tsconfig.json only if those change the code', async () => {
  const settings = {
    'base.json': '\uFEFF{ "compilerOptions": { "target": "ES2020", } } // for all',
    'tsconfig.json': '{ "extends": "./base.json" }',
  }
  const plain = await pack('src/main.ts', { ...settings, 'src/main.ts': 'export class A {}' })
  assert.equal(plain.paths, ['main.ts'])
  const { textOf, said } = await pack('src/main.ts', {
    ...settings,
    'src/main.ts': 'export class A { cents!: number }',
  })
  assert.equal(JSON.parse(textOf('tsconfig.json')), {
    compilerOptions: { useDefineForClassFields: false },
  })
  assert.match(said, /tsconfig.json: the settings of \S+ that change/)
})

test('a setting that has no effect is named, and the module is still sent', async () => {
  for (const [tsconfig, code, expected] of [
    [
      { compilerOptions: { experimentalDecorators: true, emitDecoratorMetadata: true } },
      'export class A { @Object a = 1 }',
      'emitDecoratorMetadata',
    ],
    [{ compilerOptions: { rootDirs: ['a', 'b'] } }, `import 'node:fs'`, 'rootDirs'],
    [{ files: [], references: [{ path: 'app' }] }, '', 'references'],
    [{ extends: 'absent' }, '', 'absent'],
    [
      { compilerOptions: { verbatimModuleSyntax: true } },
      `import { Size } from 'DOT/types'\nexport let size: Size`,
      'verbatimModuleSyntax',
    ],
  ] as const) {
    const files = { 'tsconfig.json': JSON.stringify(tsconfig), 'main.ts': code, 'types.d.ts': '' }
    assert.match((await pack('main.ts', files)).said, new RegExp(`^warning: .*${expected}`))
  }
})

test.run()
