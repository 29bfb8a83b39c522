/** Programs were written for Node's meaning of a default import of CommonJS, and for that of tsc. */
import { join } from 'node:path'
import { meseta } from '../support/meseta.ts'
import { type Files, project } from '../support/project.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('default imports of CommonJS')

const values = {
  function: `Object.assign(() => 'ok', { own: () => 'ok' })`,
  frozen: `Object.freeze(Object.assign(() => 'ok', { own: () => 'ok' }))`,
  class: `class { #text = 'ok'; read() { return this.#text } }`,
  instance: `new (class { #text = 'ok'; read() { return this.#text } })()`,
  object: `Object.freeze({ shared: 'of the default' })`,
  mixed: `{ own: 'ok', shared: 'of the default' }`,
  tested: `() => 'ok'`,
  text: `'ok'`,
}

/** Each is a file that imports `x` and `all`, and must print `ok`. */
const uses: ReadonlyArray<readonly [keyof typeof values, string]> = [
  ...(['function', 'frozen'] as const).flatMap((kind) =>
    [
      'x()',
      'x.own()',
      `((x as Record<string, any>).default ?? x) === x && x === same && 'ok'`,
      `(x.__esModule ? x.default : x) === x && x === same && 'ok'`,
      'all.default()',
      'all.default.own()',
      'all.default.default()',
      'all.default.named',
      'x.default()',
      'x.named',
      `x['default']()`,
      'x?.default?.()',
      '(x as unknown as { default: typeof x }).default()',
      '(<any>x).default()',
      '(x! satisfies object as Record<string, any>).named',
      '(() => { const alias: any = x, { default: slug } = alias; return slug() })()',
      '((given: any) => given.default())(x)',
      '(x as Record<string, any>).default() && x() && x.own()',
      `(typeof x === 'function' ? x : x.default)()`,
      '/* x.default */ ((x: any) => x.default)({ default: x === same && x() })',
    ].map((use) => [kind, use] as const),
  ),
  ['function', 'unwrap(x)()'],
  ['function', `x[String('named')]`],
  ['function', `unwrap(x) === same && x === same && Object.keys(x).join() === 'own' && x()`],
  ['class', 'new (class extends x {})().read()'],
  ['class', 'new (unwrap(x))() instanceof x && new x().read()'],
  ['instance', 'unwrap(x).read() && x.read()'],
  ['object', `x.shared === 'of the default' && 'ok'`],
  ['object', '(x as Record<string, any>).named && x.shared'],
  ['mixed', '(x.default ?? x).own && x.named && x.shared'],
  ['mixed', '(x.__esModule ? x.default : x).own && x.named && x.shared'],
  ['tested', `!('named' in x) && x()`],
  ['function', `('default' in x ? x.default : x)()`],
  ['text', 'x'],
  ['text', '(x.default || x) && x'],
  ['text', 'x.default && x.trim()'],
  ['text', 'all.default.trim()'],
  ['object', 'all.default.shared'],
  ['text', '(x as unknown as { default: string }).default'],
]

test('each use that is right for one of the two meanings works', {
  timeoutMs: 120_000,
}, async () => {
  const files: Files = {
    'package.json': '{}',
    'unwrap.ts': 'export const unwrap = (exports: any) => exports.default',
  }
  for (const [kind, value] of Object.entries(values)) {
    files[`node_modules/${kind}/package.json`] = '{}'
    files[`node_modules/${kind}/index.js`] =
      `Object.defineProperty(exports, '__esModule', { value: true })
      exports.same = exports.default = ${value}
      exports.named = exports.shared = 'ok'`
  }
  for (const [index, [kind, use]] of uses.entries())
    files[`use${index}.ts`] = `import x, { same } from '${kind}'
      import * as all from '${kind}'
      import { unwrap } from 'DOT/unwrap'
      try { console.log('${index}:', ${use}) } catch (error) { console.log('${index}:', String(error)) }`
  files['main.ts'] = `${uses.map((_, index) => `import 'DOT/use${index}'`).join('\n')}
    import { nodeModule, Type } from 'meseta/runtime'
    export default nodeModule({ name: 'shop', summary: 'Sells.', options: Type.Object({}), children: () => [] })`
  const { stdout, stderr } = await meseta(['start', join(project(files), 'main.ts'), '--help'])
  const failed = uses.filter((_, index) => !stdout.split('\n').includes(`${index}: ok`))
  assert.equal(failed, [], stdout + stderr)
  assert.match(stderr, 'the default import of frozen has no member "named". Write "import * as"')
})

test.run()
