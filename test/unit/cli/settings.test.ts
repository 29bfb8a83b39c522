import { chownSync, lchownSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import Type from 'typebox'
import { CommandError } from '../../../src/base/command-error.ts'
import { type ConfigFile, checkKeys, readConfigFile } from '../../../src/settings/config-file.ts'
import { resolveSettings, type Sources, section } from '../../../src/settings/settings.ts'
import { rootProblem } from '../../support/needs.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('settings')

const agent = section(
  'agent',
  Type.Object({
    work_dir: Type.String({ description: 'where', default: '/var' }),
    slots: Type.Integer({ description: 'how many', default: 2, minimum: 1 }),
    quiet: Type.Boolean({ description: 'say less', default: false }),
    tags: Type.Array(Type.String(), { description: 'words', default: [] }),
  }),
)
const shared = section(undefined, Type.Object({ cluster: Type.String({ default: 'meseta' }) }))

function from(sources: Partial<Sources>): Sources {
  return { flags: new Map(), env: {}, file: undefined, ...sources }
}

const file: ConfigFile = {
  path: '/etc/m.toml',
  content: { cluster: 'blue', agent: { work_dir: '/file', slots: 5, tags: ['f'] } },
}

function refusal(run: () => unknown): CommandError {
  try {
    run()
  } catch (error) {
    if (error instanceof CommandError) return error
    throw error
  }
  throw new Error('nothing was refused')
}

test('a flag beats the environment, which beats the file, which beats the default', () => {
  const env = { MESETA_AGENT_WORK_DIR: '/env' }
  const flags = new Map([['--work-dir', '/flag']])
  assert.is(resolveSettings(agent, from({})).work_dir, '/var')
  assert.is(resolveSettings(agent, from({ file })).work_dir, '/file')
  assert.is(resolveSettings(agent, from({ file, env })).work_dir, '/env')
  assert.is(resolveSettings(agent, from({ file, env, flags })).work_dir, '/flag')
})

test('text from flags and variables becomes the type that the schema says', () => {
  const env = {
    MESETA_AGENT_SLOTS: '7',
    MESETA_AGENT_QUIET: 'yes',
    MESETA_AGENT_TAGS: 'a, b,,c',
  }
  const values = resolveSettings(agent, from({ env }))
  assert.equal(values, { work_dir: '/var', slots: 7, quiet: true, tags: ['a', 'b', 'c'] })
})

test('numbers may have common units', () => {
  const task = section(
    'task',
    Type.Object({
      mem: Type.Number({ default: 32, amount: 'mem' }),
      cpus: Type.Number({ default: 1, amount: 'cpus' }),
      grace_ms: Type.Integer({ default: 1000 }),
    }),
  )
  const flags = new Map([['--mem', '512m']])
  const env = { MESETA_TASK_GRACE_MS: '1m30s' }
  const written: ConfigFile = { path: 'x', content: { task: { cpus: '500m', mem: 7 } } }
  assert.equal(resolveSettings(task, from({ flags, env, file: written })), {
    mem: 512,
    cpus: 0.5,
    grace_ms: 90_000,
  })
  const cases: ReadonlyArray<readonly [flag: string, text: string, sentence: RegExp]> = [
    ['--mem', 'much', /^--mem: 'much' must be a size in MB or with a unit/],
    ['--cpus', '0,5', /^--cpus: '0,5' must have a decimal point/],
    ['--grace-ms', '5 apples', /^--grace-ms: '5 apples' must be a duration such as/],
    ['--grace-ms', '0.5ms', /^--grace-ms: '0.5ms' must be a whole number$/],
  ]
  for (const [flag, text, sentence] of cases) {
    const error = refusal(() => resolveSettings(task, from({ flags: new Map([[flag, text]]) })))
    assert.match(error.message, sentence)
  }
  const bare = from({ flags: new Map([['--grace-ms', '1500']]) })
  assert.is(resolveSettings(task, bare).grace_ms, 1500, 'as before units were understood')
})

test('values survive what shells and editors add', () => {
  const log = section(
    undefined,
    Type.Object({
      level: Type.Enum(['info', 'warn'], { default: 'warn' }),
      dir: Type.String({ default: '' }),
    }),
  )
  const env = { MESETA_LEVEL: 'INFO\r', HOME: '/home/ada' }
  const flags = new Map([['--dir', '~/logs']])
  assert.equal(resolveSettings(log, from({ env, flags })), { level: 'info', dir: '/home/ada/logs' })
  assert.is(resolveSettings(log, from({ env, flags: new Map([['--dir', '~x/y']]) })).dir, '~x/y')
})

test('a flag can turn off a switch that the file turned on', () => {
  const on: ConfigFile = { path: 'x', content: { agent: { quiet: true } } }
  assert.is(resolveSettings(agent, from({ file: on })).quiet, true)
  const flags = new Map([['--quiet', false]])
  assert.is(resolveSettings(agent, from({ file: on, flags })).quiet, false)
})

test('shared settings are at the top level of the file and have no prefix in their variable', () => {
  assert.is(resolveSettings(shared, from({ file })).cluster, 'blue')
  assert.is(resolveSettings(shared, from({ file, env: { MESETA_CLUSTER: 'red' } })).cluster, 'red')
})

test('a bad value is refused with the name of its source', () => {
  const cases: ReadonlyArray<readonly [Partial<Sources>, RegExp]> = [
    [
      { flags: new Map([['--slots', 'two']]) },
      /^--slots: 'two' must be a whole number of at least 1$/,
    ],
    [{ flags: new Map([['--slots', '0']]) }, /^--slots: '0' must be a whole number of at least 1$/],
    [
      { env: { MESETA_AGENT_QUIET: 'maybe' } },
      /^MESETA_AGENT_QUIET: 'maybe' must be true or false$/,
    ],
    [
      { file: { path: '/etc/m.toml', content: { agent: { slots: [1] } } } },
      /^\/etc\/m\.toml: agent\.slots: \[1\] must be a whole number/,
    ],
  ]
  for (const [sources, sentence] of cases) {
    const error = refusal(() => resolveSettings(agent, from(sources)))
    assert.is(error.code, 'USAGE')
    assert.match(error.message, sentence)
  }
})

test('a missing required setting is refused with the ways to give it', () => {
  const strict = section('thing', Type.Object({ target: Type.String() }))
  const error = refusal(() => resolveSettings(strict, from({})))
  assert.match(error.message, /--target is missing/)
  assert.match(error.advice, /MESETA_THING_TARGET/)
  assert.match(error.advice, /\[thing\]/)
})

test('an unknown key is refused with the file and the nearest key', () => {
  const wrong = (content: Record<string, unknown>) =>
    refusal(() => checkKeys({ path: '/etc/m.toml', content }, [agent, shared], ['master']))
  const inner = wrong({ agent: { work_dri: '/x' } })
  assert.match(inner.message, /\/etc\/m\.toml: agent\.work_dri/)
  assert.match(inner.advice, /agent\.work_dir/)
  assert.match(wrong({ clutser: 'x' }).advice, /cluster/)
  assert.match(wrong({ agnet: {} }).advice, /agent/)
  assert.match(wrong({ agnet: { work_dir: '/x' } }).advice, /agent/)
  assert.match(wrong({ cluster: {} }).message, /must not be a table/)
})

test("the table of a user's module may have a name that is similar to a built-in one", () => {
  const content = { agenda: { days: 3 }, schedule: { every: '1h' } }
  assert.not.throws(() => checkKeys({ path: 'm.toml', content }, [agent, shared], ['scheduler']))
})

test('a misplaced key is reported with its right place', () => {
  const wrong = (content: Record<string, unknown>) =>
    refusal(() => checkKeys({ path: '/etc/m.toml', content }, [agent, shared, nats], ['master']))
  const nats = section(undefined, Type.Object({ nats_url: Type.String({ flag: 'nats' }) }))
  assert.match(wrong({ agent: { cluster: 'x' } }).advice, /above the first \[section\]/)
  assert.match(wrong({ work_dir: '/x' }).advice, /\[agent\]/)
  assert.match(wrong({ nats: 'x' }).advice, /Did you mean nats_url\?/)
  assert.match(wrong({ agent: { work_dir: {} } }).message, /agent\.work_dir: must not be a table/)
  assert.match(wrong({ cluster: 'a', Cluster: 'b' }).message, /Cluster: stands twice/)
})

test('sections may be written with underscores, hyphens or dots', () => {
  const list = section('task_ls', Type.Object({ all_of: Type.Boolean({ default: false }) }))
  for (const text of [
    '[task.ls]\nall_of = true',
    '[task-ls]\nall-of = true',
    '[task_ls]\nall_of = true',
    'task.ls.all_of = true',
    'task = { ls = { all_of = true } }',
  ]) {
    const path = join(temporaryDirectory('toml'), 'm.toml')
    writeFileSync(path, text)
    const read = readConfigFile(path, {})!
    checkKeys(read, [list, shared])
    assert.is(resolveSettings(list, from({ file: read })).all_of, true, text)
  }
  const slip = refusal(() => checkKeys({ path: 'x', content: { task: { lss: {} } } }, [list]))
  assert.match(slip.advice, /Did you mean task_ls\?/)
})

test('the file is read in every encoding that editors save', () => {
  const text = 'cluster = "zürich"\r\n[agent]\r\nslots = 3\r\n'
  const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le')
  const saved = [text, `\ufeff${text}`, utf16, Buffer.from(utf16).swap16()]
  const path = join(temporaryDirectory('saved'), 'm.toml')
  for (const bytes of saved) {
    writeFileSync(path, bytes)
    const read = readConfigFile(path, {})
    assert.is(JSON.stringify(read?.content), '{"cluster":"zürich","agent":{"slots":3}}')
  }
  writeFileSync(path, Buffer.from(text, 'latin1'))
  const error = refusal(() => readConfigFile(path, {}))
  assert.match(error.message, /m\.toml: not utf-8 text; save the file as UTF-8/)
})

test('tables of modules that are not loaded are ignored', () => {
  const content = { master: { any: 1 }, counter: { start: 3 }, cluster: 'x', agent: { slots: 1 } }
  checkKeys({ path: 'x', content }, [agent, shared], ['master'])
})

test('sections with the same name are merged', () => {
  const other = section(undefined, Type.Object({ output: Type.String({ default: 'table' }) }))
  checkKeys({ path: 'x', content: { cluster: 'x', output: 'json' } }, [shared, other, shared])
})

test('the file is the named one, else the local one, else the one in the home directory', () => {
  const home = temporaryDirectory('home')
  const here = process.cwd()
  mkdirSync(join(home, '.config', 'meseta'), { recursive: true })
  writeFileSync(join(home, '.config', 'meseta', 'config.toml'), 'cluster = "home"')
  const empty = temporaryDirectory('cwd')
  process.chdir(empty)
  try {
    const env = { HOME: home }
    assert.is(readConfigFile(undefined, env)?.content.cluster, 'home')
    writeFileSync(join(empty, 'meseta.toml'), 'cluster = "local"')
    assert.is(readConfigFile(undefined, env)?.content.cluster, 'local')
    const named = join(home, 'named.toml')
    writeFileSync(named, 'cluster = "named"')
    assert.is(readConfigFile(undefined, { ...env, MESETA_CONFIG: named })?.content.cluster, 'named')
    assert.is(readConfigFile(join(empty, 'meseta.toml'), env)?.content.cluster, 'local')
  } finally {
    process.chdir(here)
  }
})

test.skipIf(rootProblem())(
  'the local file of another user is skipped with a warning, unless that user has called sudo',
  () => {
    const home = temporaryDirectory('home')
    const here = process.cwd()
    const other = 4321
    mkdirSync(join(home, 'meseta'))
    writeFileSync(join(home, 'meseta', 'config.toml'), 'cluster = "home"')
    const warnings: string[] = []
    const clusterWith = (env = {}, named?: string) =>
      readConfigFile(named, { XDG_CONFIG_HOME: home, ...env }, (each) => warnings.push(each))
        ?.content.cluster
    process.chdir(temporaryDirectory('cwd'))
    try {
      writeFileSync('meseta.toml', 'cluster = "local"')
      chownSync('meseta.toml', other, other)
      assert.is(clusterWith(), 'home')
      assert.match(warnings.join(), /belongs to another user.*--config meseta.toml/)
      assert.is(clusterWith({ SUDO_UID: `${other}` }), 'local')
      assert.is(clusterWith({}, 'meseta.toml'), 'local')

      renameSync('meseta.toml', 'target.toml')
      symlinkSync('target.toml', 'meseta.toml')
      assert.is(clusterWith(), 'home', 'an own link to their file')
      chownSync('target.toml', 0, 0)
      lchownSync('meseta.toml', other, other)
      assert.is(clusterWith(), 'home', 'their link to an own file')
    } finally {
      process.chdir(here)
    }
  },
)

test('an unreadable default file is skipped with a warning, a named one is refused', () => {
  const home = temporaryDirectory('home')
  const path = join(home, 'meseta', 'config.toml')
  // A directory is unreadable as a file for every user, root included.
  mkdirSync(path, { recursive: true })
  const warnings: string[] = []
  const env = { XDG_CONFIG_HOME: home }
  assert.is(
    readConfigFile(undefined, env, (problem) => warnings.push(problem)),
    undefined,
  )
  assert.is(warnings.length, 1)
  assert.match(warnings[0] ?? '', `ignoring the configuration file ${path}: `)
  assert.match(
    refusal(() => readConfigFile(path, {})).message,
    /^cannot read the configuration file/,
  )
})

test('a named file that is missing or not TOML is refused by its name', () => {
  const directory = temporaryDirectory('config')
  assert.match(refusal(() => readConfigFile(join(directory, 'no.toml'), {})).message, /no\.toml/)
  const broken = join(directory, 'broken.toml')
  writeFileSync(broken, 'cluster = "blue"\nagents = = 3\n')
  assert.match(refusal(() => readConfigFile(broken, {})).message, /broken\.toml:2:/)
})

test('values outside a range or a list of choices are refused with the allowed ones', () => {
  const run = section(
    'run',
    Type.Object({
      instances: Type.Integer({ minimum: 1, maximum: 9 }),
      user: Type.String({ minLength: 1 }),
      output: Type.Enum(['table', 'json']),
    }),
  )
  const given = { '--instances': '2', '--user': 'ada', '--output': 'json' }
  const said = (flag: string, text: string) => {
    const flags = new Map(Object.entries({ ...given, [flag]: text }))
    return refusal(() => resolveSettings(run, from({ flags }))).message
  }
  assert.is(said('--instances', '10'), "--instances: '10' must be a whole number from 1 to 9")
  assert.is(said('--user', ''), "--user: '' must not be empty")
  assert.is(said('--output', 'paper'), "--output: 'paper' must be one of table, json")
})

test('a malformed item of a list is reported with the right form', () => {
  const racks = Type.Array(Type.String({ pattern: '^[^:]+:.' }), { placeholder: 'NAME:VALUE' })
  const run = section('run', Type.Object({ attribute: racks }))
  const flags = new Map([['--attribute', ['site:a', 'rack=r7']]])
  const { message } = refusal(() => resolveSettings(run, from({ flags })))
  assert.is(message, "--attribute: 'rack=r7' must be NAME:VALUE")
})

test.run()
