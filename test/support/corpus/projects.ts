/** Projects of many kinds. `test/data/corpus.json` has the files that agents get for each. */
import {
  type Files,
  needyPackagesFrom,
  needyReport,
  ordinaryProject,
  ordinaryReport,
  padFromPnpm,
  usesNeedyPackages,
} from '../project.ts'

export interface CorpusProject {
  /** The first is the module. */
  readonly files: Files
  /** Real packages, which are copied with their dependencies. */
  readonly packages?: readonly string[]
  /** Further lines of its document. */
  readonly fields?: string
  /** What it prints on an agent. */
  readonly prints: string | RegExp
}

const tsconfig = (compilerOptions: object) => ({
  'tsconfig.json': JSON.stringify({ compilerOptions }),
})
const node = `import { readFileSync } from 'node:fs'
  import { createRequire } from 'node:module'
  import { dirname, join } from 'node:path'
  import { fileURLToPath } from 'node:url'
  `
const worker = `import { Worker } from 'node:worker_threads'\n`
const rates = {
  'node_modules/rates/package.json': '{}',
  'node_modules/rates/index.js': 'exports.vat = 19',
}
const injected = `const inject = (..._where: unknown[]) => {}
  export class Till { constructor(@inject readonly name: string) {} }
  `

const withRealPackages: Record<string, CorpusProject> = {
  'express with a page': {
    packages: ['express'],
    files: {
      'src/main.ts': `${node}import express from 'express'
        express().use(express.static(join(import.meta.dirname, 'public')))
        console.log(readFileSync(new URL('page.html', import.meta.url), 'utf8'))`,
      'src/page.html': 'page',
      'src/public/logo.svg': '',
    },
    prints: 'page',
  },
  'pino alone': {
    packages: ['pino'],
    files: { 'main.ts': `import pino from 'pino'\npino().info('logged')` },
    prints: /"msg":"logged"/,
  },
  'pino with a transport': {
    packages: ['pino', 'pino-pretty'],
    files: {
      'main.ts': `import pino from 'pino'
        pino({ transport: { target: 'pino-pretty', options: { colorize: false } } }).info('logged')`,
    },
    prints: /INFO.*logged/,
  },
  'pino beside a parameter that is called target': {
    packages: ['pino'],
    files: {
      'main.ts': `import pino from 'pino'\nconst log = (target: string) => pino().info(target)\nlog('logged')`,
    },
    prints: /"msg":"logged"/,
  },
  'pg from CommonJS': {
    packages: ['pg'],
    files: { 'main.cjs': `console.log(require('pg').escapeIdentifier('a'))` },
    prints: '"a"',
  },
  'yaml through createRequire': {
    packages: ['yaml'],
    files: {
      'main.mjs': `${node}const require = createRequire(import.meta.url)
        console.log(require('yaml').parse('a: 1').a)`,
    },
    prints: '1',
  },
  'ajv with a default import and a schema': {
    packages: ['ajv'],
    files: {
      'main.ts': `import Ajv from 'ajv'\nimport schema from 'DOT/schema.json'
        console.log(new Ajv().validate(schema, 1))`,
      'schema.json': '{ "type": "number" }',
      ...tsconfig({ module: 'commonjs', esModuleInterop: true }),
    },
    prints: 'true',
  },
  'smol-toml and picocolors, sent whole': {
    packages: ['smol-toml', 'picocolors'],
    fields: 'module_include = ["smol-toml", "picocolors"]',
    files: {
      'main.ts': `import { parse } from 'smol-toml'\nimport colors from 'picocolors'
        console.log(colors.createColors(false).red(parse('a = 1').a))`,
    },
    prints: '1',
  },
  'commander in a worker': {
    packages: ['commander'],
    files: {
      'main.mjs': `${worker}new Worker(new URL('work.mjs', import.meta.url))`,
      'work.mjs': `import { Command } from 'commander'\nconsole.log(new Command('shop').name())`,
    },
    prints: 'shop',
  },
}

const withOwnFiles: Record<string, CorpusProject> = {
  'one file': { files: { 'main.mjs': `console.log('one')` }, prints: 'one' },
  'an ordinary project': {
    files: {
      'src/main.ts': `import { report } from 'DOT/report'\nexport default console.log(report)`,
      ...ordinaryProject,
    },
    prints: ordinaryReport,
  },
  'packages that need their files, from npm': {
    files: { 'main.ts': `${usesNeedyPackages}\nconsole.log(needs)`, ...needyPackagesFrom('npm') },
    prints: needyReport,
  },
  'packages that need their files, from pnpm': {
    files: {
      'src/main.ts': `${usesNeedyPackages}\nconsole.log(needs)`,
      ...needyPackagesFrom('pnpm'),
    },
    prints: needyReport,
  },
  'a package that names a file in a comment': {
    files: {
      'main.ts': `import { word } from 'words'\nconsole.log(word)`,
      'node_modules/words/package.json': '{}',
      'node_modules/words/index.js': `// Pass __dirname to use 'sample.txt'.\nexports.word = 'word'`,
      'node_modules/words/sample.txt': '',
    },
    prints: 'word',
  },
  'a file above the code': {
    files: {
      'src/main.mjs': `${node}const here = dirname(fileURLToPath(import.meta.url))
        console.log(readFileSync(join(here, '..', 'motto.txt'), 'utf8'))`,
      'motto.txt': 'cheap',
      'package.json': '{}',
    },
    prints: 'cheap',
  },
  'a constant for the root, which has an index.js and a secret': {
    files: {
      'src/main.mjs': `${node}const root = join(import.meta.dirname, '..')
        console.log(\`\${typeof root} \${typeof join(root, '.env')}\`)`,
      'index.js': '',
      '.env': 'KEY=1',
      'package.json': '{}',
    },
    prints: 'string string',
  },
  'a secret in a bundle': {
    fields: 'module_include = ["./.env"]',
    files: {
      'main.ts': `${node}console.log(readFileSync(join(__dirname, '.env'), 'utf8'))`,
      '.env': 'A=1',
    },
    prints: 'A=1',
  },
  'a worker in CommonJS': {
    files: {
      'main.mjs': `${worker}const path = new URL('work.cjs', import.meta.url)\nnew Worker(path)`,
      'work.cjs': `console.log(require('pad').pad('worker'))`,
      ...padFromPnpm,
    },
    prints: '__worker',
  },
  'a module that starts itself': {
    files: {
      'main.mjs': `${worker}import { isMainThread } from 'node:worker_threads'
        isMainThread ? new Worker(new URL(import.meta.url)) : console.log('worker')`,
    },
    prints: 'worker',
  },
  'a child process': {
    files: {
      'main.mjs': `${node}import { fork } from 'node:child_process'
        fork(join(import.meta.dirname, 'child.cjs'))`,
      'child.cjs': `console.log(require('rates').vat)`,
      ...rates,
    },
    prints: '19',
  },
  'a folder in module_include': {
    fields: 'module_include = ["./plugins"]',
    files: {
      'main.mjs': `await import(decodeURI('DOT/plugins/a.mjs'))`,
      'plugins/a.mjs': `import rates from 'rates'\nconsole.log(rates.vat)`,
      ...rates,
    },
    prints: '19',
  },
  'computed imports in a bundle': {
    files: {
      'main.ts': `const name = 'en'\nconsole.log((await import(\`DOT/words/\${name}.js\`)).word, typeof String(__dirname))\nexport {}`,
      'words/en.ts': `export const word: string = 'hello'`,
    },
    prints: 'hello string',
  },
  'computed imports of TypeScript beside JavaScript': {
    files: {
      'main.ts': `for (const name of ['en', 'de', 'old/fr']) console.log((await import(\`DOT/words/\${name}.js\`)).word, typeof String(__dirname))\nexport {}`,
      'words/en.ts': `export const word: string = 'hello'`,
      'words/de.js': `export const word = 'hallo'`,
      'words/old/fr.js': `export const word = 'salut'`,
    },
    prints: 'hello string\nhallo string\nsalut string',
  },
  'decorated parameters, and imports that stay': {
    files: {
      'main.ts': `import { type Size } from 'DOT/size'\n${injected}console.log(new Till('front').name)`,
      'size.ts': `console.log('size')\nexport type Size = 1`,
      ...tsconfig({ experimentalDecorators: true, verbatimModuleSyntax: true, target: 'ES2020' }),
    },
    prints: 'size\nfront',
  },
  JSX: {
    files: {
      'main.tsx': `${node}const h = (tag: string, _: unknown, text: string) => tag + text
        console.log(<b>{readFileSync(join(import.meta.dirname, 'a.txt'), 'utf8')}</b>)`,
      'a.txt': 'old',
      ...tsconfig({ jsx: 'react', jsxFactory: 'h' }),
    },
    prints: 'bold',
  },
  'a package that the document provides': {
    fields: 'env = { NODE_PATH = "/opt/packages" }',
    files: { 'main.cjs': `console.log(typeof (() => require('rates')))`, ...rates },
    prints: 'function',
  },
  'createRequire, called at once': {
    files: {
      'main.mjs': `${node}console.log(createRequire(import.meta.url)('rates').vat)`,
      ...rates,
    },
    prints: '19',
  },
  'a decorated parameter beside createRequire': {
    files: {
      'main.ts': `${node}${injected}const require = createRequire(import.meta.url)
        console.log(require('rates').vat)`,
      ...tsconfig({ experimentalDecorators: true }),
      ...rates,
    },
    prints: '19',
  },
  'a file that is read inside a template': {
    files: {
      'main.mjs': `${node}console.log(\`price \${readFileSync(join(import.meta.dirname, 'prices.csv'))}\`)`,
      'prices.csv': '900',
    },
    prints: 'price 900',
  },
}

export const corpus = { ...withRealPackages, ...withOwnFiles }
