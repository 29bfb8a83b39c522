import { spawnSync } from 'node:child_process'
import { cpSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { bundleFor, loadBundle } from '../../src/cli/load.ts'
import { allCommands, buildProgram } from '../../src/cli/program.ts'
import { userEnvironment } from '../support/cluster.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('the bundles of the command')
const root = resolve(import.meta.dirname, '..', '..')
const bundles = 'dist/src/cli/bundles'
const directory = pathToFileURL(`${join(root, bundles)}/`)

function meseta(args, { project = root } = {}) {
  const main = join(project, 'dist/src/cli/main.js')
  return spawnSync(process.execPath, [main, ...args], { encoding: 'utf8', env: userEnvironment() })
}

test('V8 accepts the compiled code of each', () => {
  const names = readdirSync(directory).flatMap((file) => /^(.*)\.js$/.exec(file)?.[1] ?? [])
  assert.ok(names.includes('commands'))
  for (const name of names) assert.is(loadBundle(directory, name).script.cachedDataRejected, false)
})

test('a process that runs for long gets a bundle with only its own code', () => {
  const expected = {
    'up --agents 1': 'command-up',
    'start --nats broker agent --work-dir master': 'module-agent',
    'start --name master --cluster state gateway': 'module-gateway',
    'start /usr/lib/meseta/dist/actors/authority/index.js': 'module-authority',
    'start master --and gateway': 'modules',
    'start ./mine.js': 'commands',
    'run -- start agent': 'commands',
  }
  for (const [line, name] of Object.entries(expected))
    assert.is(bundleFor(line.split(' '), directory), name, line)
})

test('a module starts even if its bundle was not guessed', () => {
  for (const args of [
    ['start', '--nats', 'agent', 'master'],
    ['--cluster', 'a', 'start', 'master'],
  ])
    assert.match(meseta([...args, '--help']).stdout, '--allocation-interval-ms')
})

test('the help that loads no command is the help of all commands', async () => {
  let expected = ''
  const terminal = { out: (text) => (expected += text), columns: () => 100 }
  buildProgram({ terminal, exit() {} }, await allCommands()).outputHelp()
  const words = (text) => text.split(/\s+/)
  assert.equal(words(meseta(['--help']).stdout), words(expected))
})

test('a command checks the keys of other commands in the configuration file', () => {
  const config = join(temporaryDirectory(), 'meseta.toml')
  writeFileSync(config, '[task.ls]\nalll = true\n')
  const { status, stderr } = meseta(['status', '--config', config])
  assert.is(status, 2)
  assert.match(stderr, 'Did you mean task.ls.all?')
})

test('the command runs under a Node that has no compiled code', () => {
  const project = temporaryDirectory()
  cpSync(join(root, 'dist/src'), join(project, 'dist/src'), {
    recursive: true,
    filter: (path) => !/\.(map|ts)$/.test(path),
  })
  for (const name of ['node_modules', 'package.json'])
    symlinkSync(join(root, name), join(project, name))
  for (const name of readdirSync(join(project, bundles)))
    if (name.endsWith('.cache')) rmSync(join(project, bundles, name))
  assert.match(meseta(['start', 'master', '--help'], { project }).stdout, '--work-dir')
})

test.run()
