import { Command } from 'commander'
import Type from 'typebox'
import { run } from '../../../src/cli/command-line.ts'
import { addOptions, describe } from '../../../src/cli/options/command.ts'
import { highlightsOf } from '../../../src/cli/options/module-help.ts'
import { allCommands, buildProgram } from '../../../src/cli/program.ts'
import { builtInModules } from '../../../src/host/node/modules.ts'
import { section } from '../../../src/settings/settings.ts'
import { systemTerminal, type Terminal } from '../../../src/terminal/terminal.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('short help')
const screen = { columns: 100, rows: 36 }

let printed = ''
const print = (text: string | Uint8Array) => {
  printed += text
}
const terminal: Terminal = {
  ...systemTerminal(),
  out: print,
  err: print,
  note: print,
  columns: () => screen.columns,
  env: {},
}
const program = buildProgram({ terminal, exit() {} }, await allCommands())

async function outputOf(line: string): Promise<string> {
  printed = ''
  assert.is(await run(line.split(' '), terminal), 0, `${line}: ${printed}`)
  return printed
}

function rowsOf(text: string): number {
  const lines = text.trimEnd().split('\n')
  return lines.reduce((sum, { length }) => sum + (Math.ceil(length / screen.columns) || 1), 0)
}

function flagsIn(help: string): string[] {
  return help.match(/(?<=^ {2}(?:-\w, )?)--[\w-]+/gm) ?? []
}

test('-h of every command fits one screen, and has examples or names all subcommands', () => {
  const visit = (command: Command, path: readonly string[]) => {
    printed = ''
    assert.throws(
      () => command.parseOptions(['-h']),
      (error: { exitCode?: number }) => error.exitCode === 0,
    )
    assert.ok(printed.startsWith(['Usage: meseta', ...path].join(' ')), printed)
    assert.ok(rowsOf(printed) <= screen.rows, `Name fewer flags in \`common\`:\n${printed}`)
    if (command.commands.length === 0) assert.match(printed, /^Examples:\n {2}\S/m)
    for (const each of command.commands) assert.match(printed, ` ${each.name()}`)
    for (const each of command.commands) visit(each, [...path, each.name()])
  }
  visit(program, [])
})

test('-h of every built-in module fits one screen, and has examples', async () => {
  for (const name of builtInModules) {
    const help = await outputOf(`start ${name} -h`)
    assert.ok(rowsOf(help) <= screen.rows, help)
    assert.match(help, /^Examples:/m)
    for (const flag of highlightsOf(name).common ?? [])
      assert.ok(flagsIn(help).includes(flag), flag)
  }
})

test('-h shows the common options, and --help and the command help show all', async () => {
  const short = await outputOf('job run -h')
  const full = await outputOf('job run --help')
  for (const flag of ['--schedule', '--cpus', '--image']) assert.ok(flagsIn(short).includes(flag))
  for (const flag of ['--sysctl', '--nats-key']) {
    assert.not.ok(flagsIn(short).includes(flag))
    assert.ok(flagsIn(full).includes(flag))
  }
  assert.match(short, 'meseta job run --help')
  assert.is(await outputOf('job run backup -h'), short)
  assert.is(await outputOf('job help run'), full)
})

test('without a list of common options, -h prefers those that the examples use', async () => {
  const flags = flagsIn(await outputOf('run -h'))
  assert.ok(flags.includes('--tty') && flags.includes('--timeout'), flags.join())
  assert.not.ok(flags.includes('--sysctl'))
})

test("-h after a task's program belongs to that program", () => {
  const command = program.commands.find((each) => each.name() === 'run')!
  assert.equal(command.parseOptions(['df', '-h']).operands, ['df', '-h'])
  assert.equal(command.parseOptions(['--', 'df', '-h']).operands, ['df', '-h'])
})

test('a custom module may have an option -h of its own', () => {
  const parser = new Command()
  describe(parser, { summary: 'Sells.', examples: [] })
  const { settings } = section('shop', Type.Object({ host: Type.String({ short: 'h' }) }))
  addOptions(parser, settings, 'Options:')
  assert.equal(parser.parse(['-h', 'db'], { from: 'user' }).opts(), { host: 'db' })
})

test.run()
