/** `meseta start ./module` with the built command, wherever the module lies and whatever lies beside it. */
import { spawnSync } from 'node:child_process'
import { cpSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import { version } from '../../src/version.ts'
import { userEnvironment } from '../support/cluster.ts'
import {
  type Files,
  ordinaryProject,
  ordinaryReport,
  padFromPnpm,
  project,
} from '../support/project.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('modules and copies of packages')
const root = resolve(import.meta.dirname, '..', '..')

function run(cwd: string, args: readonly string[]) {
  const env = { ...userEnvironment(), NODE_OPTIONS: '' }
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd,
    env,
    encoding: 'utf8',
  })
  return { status, text: stdout + stderr }
}

/** The module's help, which shows its summary. */
function load(files: Files) {
  const args = ['start', `./${Object.keys(files)[0]}`, '--help']
  return run(project(files), [join(root, 'dist/src/cli/main.js'), ...args])
}

const moduleWith = (code: string, summary: string) => `
  import { nodeModule, Type } from 'meseta/runtime'
  ${code}
  export default nodeModule({ name: 'mine', summary: ${summary}, options: Type.Object({}), children: () => [] })`

/** An installed package whose functions tell where they are from. */
const copy = (name: string, version: string): Files => ({
  [`node_modules/${name}/package.json`]: JSON.stringify({
    version,
    exports: { '.': './index.cjs', './*': './index.cjs' },
  }),
  [`node_modules/${name}/index.cjs`]: `exports.setup = exports.table = 'of the project'`,
})

const lib = './lib'
const importsAll: Files = {
  'module.mjs': moduleWith(
    `import { table } from 'meseta'
    import { setup } from 'meseta/xstate'
    import * as other from '${lib}/other.mjs'
    import required from '${lib}/required.cjs'`,
    `'shared: ' + [other, required].flatMap((each) => [each.table === table, each.setup === setup])`,
  ),
  'lib/other.mjs': `
    export { table } from 'meseta/runtime'
    export { setup } from 'xstate'
    ${['state', 'log', 'testing', 'protocol'].map((name) => `import 'meseta/${name}'`).join('\n')}
    import 'typebox/format'`,
  'lib/required.cjs': `module.exports = { table: require('meseta/runtime').table, setup: require('xstate').setup }`,
}

test("a module and its files get the command's packages, without a project and beside older copies", () => {
  for (const copies of [{}, { ...copy('meseta', '0.3.0'), ...copy('xstate', '5.2.0') }]) {
    const { text } = load({ ...importsAll, ...copies })
    assert.match(text, 'shared: true,true,true,true')
    assert.not.match(text, 'Warning')
  }
})

test("a project keeps an XState that the command's cannot stand in for", () => {
  for (const version of ['4.38.0', '5.999.0']) {
    const { text } = load({ ...importsAll, ...copy('xstate', version) })
    assert.match(text, 'shared: true,false,true,false')
  }
})

test('a project with a later Meseta is refused, with both versions', () => {
  const { status, text } = load({ ...importsAll, ...copy('meseta', '99.0.0') })
  assert.match(text, new RegExp(`Meseta 99.0.0 from .*node_modules/meseta.* older ${version}`))
  assert.match(text, 'npx meseta start')
  assert.is(status, 2)
})

const here = '.'
const typed: Files = {
  'module.ts': moduleWith(
    `import { Size, Named } from '${here}/sizes.js'
    import { Box } from '${here}/box'
    const named: Named = new Box('typed')`,
    `named.name + ' ' + Size[Size.large]`,
  ),
  'sizes.ts': 'export enum Size { large }\nexport interface Named { name: string }',
  'box/index.ts': 'export class Box { constructor(readonly name: string) {} }',
  'package.json': '{ "type": "commonjs" }',
}

test('TypeScript runs, and errors name its lines', () => {
  assert.match(load(typed).text, /^typed large$/m)
  assert.match(load({ 'module.mts': '\n\nlet a: = 1' }).text, 'module.mts:3: Unexpected')
})

test("an ordinary project runs with the command's packages", () => {
  const module = moduleWith(
    `import { report } from '@/report'
    import { setup } from 'xstate'`,
    `report + ' ' + (setup === require('meseta/xstate').setup)`,
  )
  const files = { 'src/module.ts': module, ...ordinaryProject, ...copy('xstate', '5.2.0') }
  assert.match(load(files).text, `${ordinaryReport} true`)
})

test('a program that its author has bundled needs no other file, not even for its log', async () => {
  const directory = project({
    'node_modules/meseta': `-> ${root}`,
    'program.mjs': `import { systemPorts } from 'meseta/runtime'
      systemPorts({}).log.write('warn', 'it logs')`,
  })
  const outfile = join(project({}), 'program.cjs')
  const entryPoints = [join(directory, 'program.mjs')]
  await build({ entryPoints, outfile, bundle: true, platform: 'node', logLevel: 'error' })
  assert.match(run('/', [outfile]).text, '"msg":"it logs"')
})

test.leaveRestToRelease()

test('TypeScript imports names from CommonJS, and computed paths share their modules', () => {
  const named = moduleWith(`import { pad } from 'pad'`, `pad('named')`)
  const computed = {
    'module.ts': moduleWith(
      `import { seen } from 'DOT/seen.js'
      await import(new URL('plugin.ts', import.meta.url).href)`,
      `'seen: ' + seen`,
    ),
    'seen.ts': 'export const seen: string[] = []',
    'plugin.ts': `import { seen } from 'DOT/seen.js'\nseen.push('plugin' as string)`,
  }
  assert.match(load({ 'module.ts': named, ...padFromPnpm }).text, '__named')
  assert.match(load(computed).text, 'seen: plugin')
})

test('a default import of CommonJS means what it means for tsc, but code for Node keeps working', () => {
  const greet = {
    'node_modules/greet/package.json': '{}',
    'node_modules/greet/index.js': `exports.__esModule = true\nexports.default = () => 'greeted'`,
  }
  for (const [call, type] of [
    ['greet()', 'commonjs'],
    ['greet.default()', 'commonjs'],
    ['greet.default()', 'module'],
  ]) {
    const module = moduleWith(`import greet from 'greet'`, call!)
    const files = { 'module.ts': module, 'package.json': JSON.stringify({ type }), ...greet }
    assert.match(load(files).text, /^greeted$/m, `${call} in ${type}`)
  }
})

test('a worker is loaded like its module, also one that starts its own file', () => {
  const files = {
    'module.ts': moduleWith(
      `import { once } from 'node:events'
      import { Worker } from 'node:worker_threads'
      const worker = new Worker(new URL('work.ts', import.meta.url), { argv: ['given'] })`,
      `(await once(worker, 'message'))[0]`,
    ),
    'work.ts': `import { parentPort, Worker, workerData } from 'node:worker_threads'
      import { Type } from 'meseta/runtime'
      import { cents } from '@/price'
      if (workerData) parentPort!.postMessage([cents, workerData, Type.Null().type].join(' '))
      else new Worker(__filename, { workerData: process.argv[2] }).on('message', (text) => parentPort!.postMessage(text))`,
    'lib/price.ts': 'export const cents: number = 900',
    'tsconfig.json': '{ "compilerOptions": { "paths": { "@/*": ["./lib/*"] } } }',
  }
  assert.match(load(files).text, /^900 given null$/m)
})

test('what tsc writes loads, for each kind of module', () => {
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  for (const [module, type] of [
    ['commonjs', 'commonjs'],
    ['node16', 'commonjs'],
    ['nodenext', 'module'],
  ] as const) {
    const directory = project({
      'package.json': JSON.stringify({ type }),
      'sizes.ts': typed['sizes.ts'] ?? '',
      'mine.ts': moduleWith(`import { Size } from '${here}/sizes.js'`, 'Size[0]'),
      'module.ts': `export { default } from '${here}/mine.js'`,
    })
    run(directory, [tsc, '--noCheck', '--module', module, 'module.ts'])
    const args = [join(root, 'dist/src/cli/main.js'), 'start', './module.js', '--help']
    assert.match(run(directory, args).text, /^large$/m, module)
  }
})

/** A program whose node is from the build, and whose supervised actors are from a copy with that version. */
function mixed(versionOfCopy: string) {
  const directory = project({
    'program.mjs': `
      import { world } from ${JSON.stringify(join(root, 'dist/src/testing/index.js'))}
      import { child, supervisor, table } from 'meseta/runtime'
      const behaviour = table({ label: 'clock', messages: [], handlers: {},
        init: (_args, cx) => cx.after('once', 100, () => console.log('the timer fired')) })
      const w = world()
      const clock = child({ id: 'clock', behaviour, args: undefined })
      await w.start('a', { children: [supervisor('top', [clock])] })
      await w.advance(100)`,
  })
  const folder = join(directory, 'node_modules', 'meseta')
  const filter = (path: string) => !/\.(map|ts)$|\/(bundles|ui)$/.test(path)
  for (const path of ['package.json', 'dist/src'])
    cpSync(join(root, path), join(folder, path), { recursive: true, filter })
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  const edit = `s/version: "${version}"/version: "${versionOfCopy}"/`
  spawnSync('sh', ['-c', `sed -i '${edit}' dist/src/chunks/*.js`], { cwd: folder })
  return run(directory, ['program.mjs']).text
}

test('a node runs actors of another copy of its version, and refuses those of another version', () => {
  assert.match(mixed(version), 'the timer fired')
  assert.match(
    mixed('99.0.0'),
    `was made with Meseta 99.0.0, but its node runs Meseta ${version}. Use one version`,
  )
})

test.run()
