/** Every option of a module that is a path may be relative. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import Type from 'typebox'
import { builtInModules, loadModule } from '../../../src/host/node/modules.ts'
import { nodeModule } from '../../../src/runtime/index.ts'
import { moduleOptions } from '../../../src/settings/path-settings.ts'
import { section } from '../../../src/settings/settings.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('options that are paths')
const modules = await Promise.all(builtInModules.map((name) => loadModule(name)))
const agent = await loadModule('agent')
const before = process.cwd()
let here = ''

test.before(() => {
  process.chdir(temporaryDirectory('paths'))
  here = process.cwd()
  writeFileSync('given', '')
})
test.after(() => process.chdir(before))

const none = { flags: new Map(), env: {}, file: undefined }
const withFlag = (flag, value, module = agent) =>
  moduleOptions(module, { ...none, env: { HOME: '/home/u' }, flags: new Map([[flag, value]]) })

/** Their help mentions a file or directory. Modules are looked up like packages, from here. */
const notPaths = ['allocator', 'resource_estimator', 'qos_controller']

for (const module of modules) {
  const paths = section(module.name, module.options).settings.filter(
    ({ key, kind, description, placeholder }) =>
      (kind === 'string' || kind === 'list') &&
      !notPaths.includes(key) &&
      /\b(path|file|dir|director(y|ies)|socket)\b/i.test(`${description} ${placeholder}`),
  )
  for (const { key, flag, variable } of paths) {
    test(`${module.name} ${flag} may be relative in a flag, a variable and a file`, () => {
      const file = { path: '/etc/meseta.toml', content: { [module.name]: { [key]: 'given' } } }
      const flags = new Map([[flag, 'given']])
      for (const source of [{ flags }, { env: { [variable]: 'given' } }, { file }]) {
        assert.is(moduleOptions(module, { ...none, ...source })[key], join(here, 'given'))
      }
    })
  }
}

test('each path of a list is completed', () => {
  const { network_cni_plugins_dir } = withFlag('--network-cni-plugins-dir', 'cni:/opt/cni:~/bin')
  assert.is(network_cni_plugins_dir, `${here}/cni:/opt/cni:/home/u/bin`)
  assert.is(withFlag('--gpu-devices', 'a, ./b').gpu_devices, `${here}/a,${here}/b`)
})

test('a document or a text is not taken for a path', () => {
  assert.is(withFlag('--acls', ' {"permissive": true}').acls, ' {"permissive": true}')
  assert.is(withFlag('--acls', '').acls, '')
  assert.is(withFlag('--acls', 'file://rules.json').acls, join(here, 'rules.json'))
  assert.is(withFlag('--resources', 'cpus(a/b):1').resources, 'cpus(a/b):1')
  assert.is(withFlag('--resources', './missing').resources, join(here, 'missing'))
})

test('a custom module gets absolute paths, also for its defaults', () => {
  const options = Type.Object({
    work_dir: Type.String({ default: 'data' }),
    inputs: Type.Array(Type.String(), { default: [], path: true }),
    greeting: Type.String({ default: 'given' }),
  })
  const module = nodeModule({ name: 'own', summary: '', options, children: () => [] })
  assert.equal(withFlag('--inputs', ['a', '/b'], module), {
    work_dir: join(here, 'data'),
    inputs: [join(here, 'a'), '/b'],
    greeting: 'given',
  })
})

test.run()
