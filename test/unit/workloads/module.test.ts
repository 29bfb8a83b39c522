import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { nodeNameOf } from '../../../protocol/work/names.ts'
import { unpackEntries } from '../../../protocol/work/task-files.ts'
import { isToken } from '../../../src/runtime/index.ts'
import { renderDocuments } from '../../../src/submit/exporting.ts'
import { packFiles } from '../../../src/submit/local-files.ts'
import { readWork } from '../../../src/submit/reading.ts'
import { job, loginsOf, service } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('the module of a document')

/** Keeps these imports from the check of our own. */
const quoted = (path: string) => `'${path}'`

/** Packs `app/shop.toml` among these files. */
async function pack(module: string, files: Record<string, string>) {
  const root = temporaryDirectory('module')
  const all = { 'app/shop.toml': `[service.shop]\nmodule = "${module}"`, ...files }
  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  const { documents, files: sent } = await packFiles(readWork([join(root, 'app/shop.toml')]))
  const entries = sent[0] && unpackEntries(sent[0][1].data)
  const paths = entries?.ok ? entries.value.filter(({ data }) => data).map(({ path }) => path) : []
  return { document: documents.service.shop!, paths, root }
}

test('a module is sent with the files that it imports, and no others', async () => {
  const { document, paths } = await pack('./shop.mjs', {
    'app/shop.mjs': `import { a } from ${quoted('./parts/a.mjs')}\nimport 'meseta/runtime'\nimport fs from 'node:fs'\n// from ${quoted('./gone.mjs')}`,
    'app/parts/a.mjs': `export * from ${quoted('../../lib/b.cjs')}\nawait import(${quoted('../shop.mjs')})\nnew URL('./prices.csv', import.meta.url)`,
    'app/parts/prices.csv': '',
    'app/.env': 'private',
    'lib/b.cjs': `require('./c')`,
    'lib/c.js': '',
  })
  assert.is(document.module, 'module/app/shop.mjs')
  assert.equal(paths, [
    'app/parts/a.mjs',
    'app/parts/prices.csv',
    'app/shop.mjs',
    'lib/b.cjs',
    'lib/c.js',
  ])
})

test('a comment sends no file, and what only looks like a comment hides none', async () => {
  const secret = `require('./secret.json')`
  for (const code of [
    `a = 'http://b' + "/*" + '\\'//' + '\\\\'`,
    `a = \`//\${{ b: \`/*\` }.b /* ${secret} */}//\``,
    `a = /[/*'"]\\//`,
    'if (a()) /[//`]/.test(b)',
    `a = (b) / 2 // ${secret}\n`,
    `/*\nimport pad from 'pad'\n${secret}\n*/`,
  ]) {
    const { paths } = await pack('./shop.js', {
      'app/shop.js': `${code}; require('./used.json') // it's ${secret} */`,
      'app/used.json': '',
      'app/secret.json': '',
    })
    assert.equal(paths, ['shop.js', 'used.json'], code)
  }
})

test('a folder is sent whole', async () => {
  const files = {
    'app/x/index.mjs': `import {\n  pad,\n} from 'pad'`,
    'app/x/node_modules/pad/index.js': '',
  }
  assert.equal((await pack('x/', files)).paths, ['index.mjs', 'node_modules/pad/index.js'])
  assert.match(
    await pack('y.mjs', files).catch(String),
    /service.shop.module: .*y.mjs does not exist/,
  )
})

test('an exported document applies without a change', async () => {
  const { document, root } = await pack('./shop.mjs', { 'app/shop.mjs': '' })
  const small = { ...document, mem: 32 }
  const path = join(root, 'exported.toml')
  writeFileSync(path, renderDocuments('service', new Map([['shop', small]]), 'table'))
  assert.equal((await packFiles(readWork([path]))).documents.service.shop, small)
})

test('a module brings a login and enough memory', () => {
  for (const kind of [service, job]) {
    const read = kind.read({ module: 'x.mjs' })
    assert.equal(read.ok && [read.value.mem, loginsOf(read.value)], [256, ['actors']])
  }
})

test('every full name makes the name of a node', () => {
  assert.ok(isToken(nodeNameOf('eng/v1.2/shop-0')))
})

test('combinations that cannot work are refused with what to do', () => {
  const state = { state_replicas: 3, storage: 10 }
  for (const [given, expected] of [
    [{ command: 'x' }, /leave out command/],
    [{ image: 'docker://node:22' }, /leave out image/],
    [{ options: {} }, /is called args here/],
    [{ state_replicas: 3 }, /add storage/],
    [{ ...state, state_replicas: 2 }, /must be odd/],
    [{ ...state, mode: 'global' }, /leave out mode/],
    [{ hang_timeout: '10ms' }, /at least 1s, or "none"/],
    [{ hang_timeout: 5, module: undefined, command: 'x' }, /give a command a health check/],
    [{ ...state, module: undefined, command: 'x' }, /but no module/],
  ] as const) {
    const read = service.read({ module: 'x.mjs', ...given })
    assert.match(read.ok ? '' : read.error[0]!.problem, expected)
  }
})

test('a module that always keeps a state is refused without state_replicas', async () => {
  const refusalOf = (children: string, module = 'shop.mjs', from = 'meseta/entities') => {
    const code = `import { entities as hosts } from ${quoted(from)}
      import { nodeModule } from ${quoted('meseta/runtime')}
      export default nodeModule({ name: 'shop', children: ${children} })`
    const files = { [`app/${module}`]: code, 'app/own.mjs': 'export const entities = () => {}' }
    return pack(`./${module}`, files).then(
      () => '',
      ({ message, advice }) => `${message}\n${advice}`,
    )
  }
  for (const module of ['shop.mjs', 'shop.ts'])
    assert.match(
      await refusalOf('() => [hosts([])]', module),
      /add storage = "1GB" and state_replicas = 1.*\ndocs\/develop\/entities\.md/,
    )
  assert.is(await refusalOf('({ front }) => (front ? [] : [hosts([])])'), '')
  assert.is(await refusalOf('(hosts) => [hosts([])]'), '')
  assert.is(await refusalOf('() => [hosts([])]', 'shop.mjs', './own.mjs'), '')
})

test.run()
