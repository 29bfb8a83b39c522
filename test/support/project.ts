/** Projects of a user, in temporary folders. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryDirectory } from './temp.ts'

/** `-> PATH` makes a link. `DOT/` becomes `./`, which keeps an import from the check of our own. */
export type Files = Record<string, string>

export function project(files: Files, directory = temporaryDirectory('project')): string {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name)
    mkdirSync(dirname(path), { recursive: true })
    if (text.startsWith('-> ')) symlinkSync(text.slice(3), path)
    else writeFileSync(path, text.replaceAll('DOT/', './'))
  }
  return directory
}

/** The package `pad` and its dependency, as pnpm installs them. Node cannot tell the names of its exports. */
export const padFromPnpm: Files = {
  'node_modules/pad': '-> .pnpm/pad@1/node_modules/pad',
  'node_modules/.pnpm/pad@1/node_modules/pad/package.json': '{ "dependencies": { "fill": "1" } }',
  'node_modules/.pnpm/pad@1/node_modules/pad/index.js': `
    try { require('not-installed') } catch {}
    Object.assign(exports, { pad: (text) => require('fill') + text })`,
  'node_modules/.pnpm/pad@1/node_modules/fill': '-> ../../fill@1/node_modules/fill',
  'node_modules/.pnpm/fill@1/node_modules/fill/package.json': '{}',
  'node_modules/.pnpm/fill@1/node_modules/fill/fill.txt': '__',
  'node_modules/.pnpm/fill@1/node_modules/fill/index.js': `
    module.exports = require('fs').readFileSync(require('path').join(__dirname, 'fill.txt'), 'utf8')`,
}

/** `src/report.ts` exports a text that shows whether each feature of an ordinary project has worked. */
export const ordinaryProject: Files = {
  ...padFromPnpm,
  'package.json': '{ "type": "commonjs", "dependencies": { "pad": "1" } }',
  'tsconfig.json':
    '{ "compilerOptions": { "experimentalDecorators": true, "paths": { "@/*": ["./src/*"] } } }',
  'src/report.ts': `
    import { pad } from 'pad'
    import { cents, Priced } from '@/parts'
    import { currency } from 'DOT/settings.json'
    import { motto, place, decorated } from 'DOT/parts/more'
    const { twice } = await import('DOT/parts/' + 'lazy.js')
    const priced: Priced = { cents }
    export const report = [pad(currency), priced.cents, twice, motto, decorated, place].join(' ')`,
  'src/settings.json': '{ "currency": "EUR" }',
  'src/parts/index.ts': `export { cents, Priced } from 'DOT/price.js'`,
  'src/parts/price.ts': 'export const cents = 250\nexport interface Priced { cents: number }',
  'src/parts/price.js': 'export const cents = 100',
  'src/parts/lazy.ts': `import { cents } from '.'\nexport const twice = 2 * cents`,
  'src/parts/motto.txt': 'cheap',
  'src/parts/more.ts': `import { readFileSync } from 'node:fs'
    export const motto = readFileSync(new URL('motto.txt', import.meta.url), 'utf8')
    export const place = /parts.\\w+\\.ts:\\d+/.exec(new Error().stack!)
    export let decorated = ''
    const note = (_class: object, name: string) => { decorated = name }
    class Till { @note open() { using lock = { [Symbol.dispose]() {} } } }
    new Till().open()`,
}
export const ordinaryReport = '__EUR 250 500 cheap open parts/more.ts:3'

/** Packages that read or load more than they import, each like a well-known one. */
const needyPackages: Record<string, Files> = {
  // sql.js
  engine: {
    'package.json': '{}',
    'index.js': `const folder = __dirname, locate = (name) => folder + '/' + name
      exports.engine = require('fs').readFileSync(locate('engine.wasm'), 'utf8')`,
    'engine.wasm': 'wasm',
    'debug.wasm': 'unused',
  },
  // pdfkit
  pages: {
    'package.json': '{ "type": "module", "imports": { "#fonts/*": "./fonts/*.cjs" } }',
    'index.js': `import { createRequire } from 'node:module'
      const load = createRequire(import.meta.url)
      export const font = () => load('#fonts/serif')`,
    'fonts/serif.cjs': `module.exports = 'serif'`,
  },
  // Sequelize
  models: {
    'package.json': '{ "peerDependenciesMeta": { "driver": {}, "absent": {} } }',
    'index.js': `const load = (name) => require(name)\nexports.driverOf = () => load('driver')`,
  },
  driver: {
    'package.json': '{ "dependencies": { "wire": "1" } }',
    'index.js': `exports.wire = require('wire')\nexports.settings = {}`,
  },
  wire: { 'package.json': '{}', 'index.js': `module.exports = 'wire'`, 'unused.js': '' },
}

/** Those packages in a project's `node_modules`. */
export function needyPackagesFrom(installer: 'npm' | 'pnpm'): Files {
  const folderOf = (name: string) =>
    installer === 'npm'
      ? `node_modules/${name}`
      : `node_modules/.pnpm/${name}@1/node_modules/${name}`
  const files = Object.entries(needyPackages).flatMap(([name, own]) =>
    Object.entries(own).map(([path, text]) => [`${folderOf(name)}/${path}`, text]),
  )
  const links = [
    ...['engine', 'pages', 'models', 'driver'].map((name) => [
      `node_modules/${name}`,
      `-> .pnpm/${name}@1/node_modules/${name}`,
    ]),
    ['node_modules/.pnpm/models@1/node_modules/driver', '-> ../../driver@1/node_modules/driver'],
    ['node_modules/.pnpm/driver@1/node_modules/wire', '-> ../../wire@1/node_modules/wire'],
  ]
  return Object.fromEntries(installer === 'npm' ? files : [...files, ...links])
}

/** Code that sets `needs` to a text that shows whether each of them has worked. */
export const usesNeedyPackages = `
  import { settings } from 'driver'
  import { engine } from 'engine'
  import { driverOf } from 'models'
  import { font } from 'pages'
  const needs = [engine, font(), driverOf().wire, driverOf().settings === settings].join(' ')`
export const needyReport = 'wasm serif wire true'
