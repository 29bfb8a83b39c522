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
