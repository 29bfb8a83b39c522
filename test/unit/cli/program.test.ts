import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createColors } from 'picocolors'
import { describeError } from '../../../src/base/command-error.ts'
import { completionScript, shells, wordsOf } from '../../../src/cli/options/completion.ts'
import { allCommands, buildProgram } from '../../../src/cli/program.ts'
import { findModule, loadModule } from '../../../src/host/node/modules.ts'
import type { Terminal } from '../../../src/terminal/terminal.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('program')

function silentTerminal(written: string[] = []): Terminal {
  return {
    out: (text) => void written.push(String(text)),
    note: (line) => void written.push(`${line}\n`),
    err: (text) => void written.push(String(text)),
    live: false,
    onClosed: () => undefined,
    columns: () => 100,
    color: createColors(false),
    env: {},
  }
}

const commands = await allCommands()
const program = (written: string[] = []) =>
  buildProgram({ terminal: silentTerminal(written), exit: () => undefined }, commands)

test('settings of different commands share neither a variable nor a key', () => {
  const seen = new Map<string, string>()
  for (const { name, settings } of commands.flatMap(({ sections }) => sections)) {
    for (const { variable, key } of settings) {
      const place = `${name ?? ''}.${key}`
      assert.is(seen.get(variable) ?? place, place, variable)
      seen.set(variable, place)
    }
  }
  assert.ok(seen.size > 20)
})

test('every setting of every command has a description', () => {
  for (const { settings } of commands.flatMap(({ sections }) => sections)) {
    for (const { description, flag } of settings) assert.ok(description.length > 3, flag)
  }
})

test('every command without subcommands has examples in its help', () => {
  const written: string[] = []
  const root = program(written)
  let count = 0
  const visit = (command: typeof root) => {
    for (const each of command.commands) {
      if (each.commands.length > 0) visit(each)
      else if (each.name() !== 'help') {
        written.length = 0
        each.outputHelp()
        assert.match(written.join(''), /Examples:\n {2}\S/, each.name())
        count++
      }
    }
  }
  visit(root)
  assert.ok(count > 15)
})

/** What somebody is told who types this. */
async function told(...args: string[]): Promise<string> {
  const written: string[] = []
  const root = program(written)
  const error = await root.parseAsync(args, { from: 'user' }).then(() => undefined, describeError)
  return written.join('') + (error ?? '')
}

test('a mistake is reported with its command and a line that would work', async () => {
  const cases: ReadonlyArray<readonly [line: string, ...expected: RegExp[]]> = [
    ['agent info', /^error: USAGE: meseta agent info: .*'id'/, /Example: meseta agent info 3f/],
    ['agent info a b', /USAGE: .*too many arguments/, /Example: meseta agent info 3f/],
    ['agnt ls', /USAGE: meseta: unknown command 'agnt' \(Did you mean agent\?\)/],
    ['agent sl', /USAGE: meseta agent: unknown command 'sl'/, /meseta agent --help/],
    ['run --cpus many -- true', /USAGE: --cpus: /, /Example: meseta run --cpus 2/],
    ['run -n two -- true', /--instances: 'two' must be a whole number from 1/, /Example: .*--inst/],
    ['status --interval-ms 1', /USAGE: --interval-ms: /, /--interval-ms <MS>: refresh interval/],
    ['status --interval-ms', /USAGE: meseta status: .*argument missing/, /refresh interval/],
  ]
  for (const [line, ...expected] of cases) {
    const text = await told(...line.split(' '))
    for (const pattern of expected) assert.match(text, pattern, line)
  }
})

test('shared options may precede the command', async () => {
  assert.match(
    await told('--request-timeout-ms', '0', 'agent', 'ls'),
    /--request-timeout-ms: '0' must/,
  )
  assert.match(await told('agent', '-o', 'paper', 'ls'), /--output: 'paper' must/)
  const both = await told('--interval-ms', '1', 'status', '--interval-ms', 'x')
  assert.match(both, /--interval-ms: 'x' must be a duration/, 'the nearest wins')
  assert.match(await told('--output', 'json', 'version'), /meseta version has no option --output/)
})

test('other misplaced options are reported with their right place', async () => {
  assert.match(await told('--cpus', '2', 'run'), /command: meseta run --cpus <number>/)
  assert.match(await told('agent', '--grace', '3s', 'drain', 'x'), /meseta agent drain --grace </)
  assert.match(await told('start', '--work-dir', '/x', 'agent'), /after its name.*agent --work-dir/)
})

test('shells accept the completion scripts, which know the commands', () => {
  for (const shell of shells) {
    const script = completionScript(shell, wordsOf(program()))
    assert.match(script, /framework/)
    assert.match(script, /teardown/)
    assert.match(script, /instances/)
  }
  const script = completionScript('bash', wordsOf(program()))
  const lines = `${script}
COMP_WORDS=(meseta task l); COMP_CWORD=2; _meseta; echo "\${COMPREPLY[@]}"
COMP_WORDS=(meseta run --inst); COMP_CWORD=2; _meseta; echo "\${COMPREPLY[@]}"`
  const { stdout, stderr } = spawnSync('bash', ['-c', lines], { encoding: 'utf8' })
  assert.is(stderr, '')
  assert.equal(stdout.split('\n'), ['ls logs', '--instances', ''])
})

test('modules are found by built-in name, by path, and in directories', () => {
  const directory = temporaryDirectory('module')
  writeFileSync(join(directory, 'index.js'), 'export default 3')
  assert.match(findModule('agent'), /actors\/agent\/index\.(ts|js)$/)
  assert.is(findModule('.', directory), join(directory, 'index.js'))
  assert.is(findModule('./index.js', directory), join(directory, 'index.js'))
  assert.throws(() => findModule('agnet', directory), /There is no module agnet/)
})

test('a file that is not a module of a node is refused with what it must export', async () => {
  const directory = temporaryDirectory('module')
  writeFileSync(join(directory, 'package.json'), '{"type": "module"}')
  writeFileSync(join(directory, 'wrong.js'), 'export default 3')
  writeFileSync(join(directory, 'broken.js'), 'throw new Error("cannot even load")')
  const messageOf = (name: string) =>
    loadModule(name, directory).then(
      () => 'loaded',
      (error: Error) => error.message,
    )
  assert.match(await messageOf('./wrong.js'), /wrong\.js is not a module/)
  assert.match(await messageOf('./broken.js'), /cannot even load/)
})

test('the built-in components can be hosted', async () => {
  for (const name of ['master', 'agent']) {
    const module = await loadModule(name)
    assert.is(module.name, name)
    assert.ok('work_dir' in module.options.properties)
  }
})

test.run()
