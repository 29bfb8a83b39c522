/** Values of documents stay as they were typed. */

import { attributePattern } from '../../../src/resources/attribute-pattern.ts'
import { referencesOf } from '../../../src/submit/tasks/secrets.ts'
import { variablesOf } from '../../../src/submit/variables.ts'
import { type Field, readAs } from '../../../src/workloads/fields.ts'
import { readFile } from '../../../src/workloads/files.ts'
import { taskGroup } from '../../../src/workloads/group.ts'
import { importDocuments } from '../../../src/workloads/import/index.ts'
import { work } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('values as they were typed')

function contentOf(name: string, text: string): unknown {
  const file = readFile(name, new TextEncoder().encode(text))
  if (!file.ok) throw new Error(file.error)
  return file.value.content
}

function read<T>(field: Field<T>, name: string, text: string): T {
  const found = readAs(field, contentOf(name, text))
  if (!found.ok) throw new Error(JSON.stringify(found.error))
  return found.value
}

const inJson = ['1.10', '1.0', '-0', '1234567890123456789012', '1e3', '12e4567', 'true']
const inToml = [
  ...inJson,
  '0x1F',
  '0o755',
  '1_000',
  'inf',
  '2024-01-31',
  '2024-01-31 10:00:00Z',
  '07:30:00',
]
const inYaml = [...inToml, '0755', '.5', '.inf', '.NaN', 'no', 'TRUE', 'null', '~']

test('variables, arguments and constraints keep their spelling in every format', () => {
  const yaml = (value: string) =>
    `job:\n  a:\n    command: [echo, ${value}]\n    env:\n      V: ${value} # why\n    place: {on: {v: ${value}}}\n`
  const formats: Array<[name: string, values: string[], (value: string) => string]> = [
    ['a.yaml', inYaml, yaml],
    ['a.yaml', inYaml, (value) => `%YAML 1.1\n---\n${yaml(value)}`],
    [
      'a.toml',
      inToml,
      (value) =>
        `[job.a]\ncommand = ["echo", ${value}]\nenv.V = ${value} # why\nplace = {on = {v = ${value}}}`,
    ],
    [
      'a.json',
      [...inJson, 'null'],
      (value) =>
        `{"job":{"a":{"command":["echo",${value}],"env":{"V":${value}},"place":{"on":{"v":${value}}}}}}`,
    ],
  ]
  for (const [name, values, textOf] of formats) {
    for (const value of values) {
      const text = textOf(value)
      const { command, env, place } = read(work, name, text).job.a!
      assert.equal([command, env], [['echo', value], { V: value }], text)
      assert.equal(place.on, { v: value }, text)
    }
  }
})

test('names and single values keep their spelling, and numbers stay numbers', () => {
  const text = `job:
  007:
    command: 1e3
    user: 0100
    description: 2.50
    env: {1.10: &v 1.20, null: *v}
    after: [010, {job: 0x1F}]
    cpus: 0.50
    mem: 1e3
    count: 0x10
    together: True
    image: null
`
  const { job } = read(work, 'a.yaml', text)
  const { command, user, description, env, after, cpus, mem, count, together, image } = job['007']!
  assert.equal([command, user, description], ['1e3', '0100', '2.50'])
  assert.equal(env, { '1.10': '1.20', null: '1.20' })
  assert.equal(
    after.map((each) => each.job),
    ['010', '0x1F'],
  )
  assert.equal([cpus, mem, count, together, image], [0.5, 1000, 16, true, undefined])
})

test('text in TOML that looks like values, and keys that look like numbers, stay as they are', () => {
  const text = [
    "[job.007] # it's 1.0",
    'command = [',
    '  "a \\" = 1.0, b", # "',
    "  'c = 1.0]', 2.0,",
    '  """',
    '[x] = 3.0',
    '"""", 4.0',
    ']',
    "env = { 01 = 5.0, b = '''6.0, '''' }",
    'mem = 1_024',
  ].join('\n')
  const { command, env, mem } = read(work, 'a.toml', text).job['007']!
  assert.equal(command, ['a " = 1.0, b', 'c = 1.0]', '2.0', '[x] = 3.0\n"', '4.0'])
  assert.equal([env, mem], [{ '01': '5.0', b: "6.0, '" }, 1024])
})

test('what TOML forbids without quotes is refused with that advice', () => {
  for (const value of ['0755', 'no', 'null', '1.2.3', '1__0', '2024-13-45', '12ab']) {
    assert.throws(
      () => contentOf('a.toml', `[job.a.env]\nV = ${value}\n`),
      /^line 2: .*in quotes$/,
      value,
    )
  }
})

test('variables and arguments may be empty, but not the program', () => {
  const text = 'task:\n  a:\n    command: [echo, ""]\n    env:\n      A: ""\n      B:\n'
  const { command, env } = read(taskGroup, 'a.yaml', text).task.a!
  assert.equal([command, env], [['echo', ''], { A: '', B: '' }])
  assert.throws(
    () => read(work, 'a.toml', 'job.a.command = ["", "x"]'),
    /must begin with a program/,
  )
})

test('a comment in JSON is not part of a value', () => {
  const text = '// Jobs\n{"job": {"a": {"command": "ls //x", "env": {"V": 1.10 // why\n}}}}'
  const { command, env } = read(work, 'a.json', text).job.a!
  assert.equal([command, env], ['ls //x', { V: '1.10' }])
})

test('only the first line decides the format of standard input', () => {
  const script = 'job:\n  a:\n    command: |\n      V=1.10\n      [ -d x ]\n'
  assert.is(read(work, '-', script).job.a?.command, 'V=1.10\n[ -d x ]\n')
  assert.equal(contentOf('-', '[{"id": "a"}]'), [{ id: 'a' }])
})

test('imports keep the spelling of text, and read numbers as numbers', () => {
  const app = `{"id": 1.10, "cmd": null, "args": ["echo", 1.10, ""], "user": null, "mem": 128.0,
    "env": {"V": 1.10, "N": 1234567890123456789, "E": "", "cpus": 1.0},
    "constraints": [["v", "LIKE", 1.10], ["hostname", "UNIQUE", null], ["rack", "MAX_PER", 2]]}`
  const [service] = importDocuments(contentOf('a.json', app))
  const { command, env, place, mem, user } = service!.document
  assert.equal([service!.name, command, mem, user], ['1-10', ['echo', '1.10', ''], 128, undefined])
  assert.equal(env, { V: '1.10', N: '1234567890123456789', E: '', cpus: '1.0' })
  assert.equal(place, { on: { v: '1.10' }, max_per: { host: 1, rack: 2 } })
  assert.equal(service!.notes, [])

  const chronos = `{name: 007, parents: [010], command: echo, arguments: [0755], shell: false, cpus: 0.50,
    environmentVariables: [{name: V, value: 1.10}, {name: E, value: ""}]}`
  const [job] = importDocuments(contentOf('a.yaml', chronos))
  assert.is(job!.name, '007')
  const { after, cpus, ...rest } = job!.document
  assert.equal(
    [after, cpus, rest.command, rest.env],
    [['010'], 0.5, ['echo', '0755'], { V: '1.10', E: '' }],
  )
})

test('a number in a constraint matches the attribute that was typed the same way', () => {
  const matches = (source: string, text: string) => {
    const pattern = attributePattern(source)
    return pattern.ok && pattern.value(text)
  }
  assert.ok(matches('1.10', '1.1') && matches('1\\.10', '1.1') && matches('007', '7'))
  assert.ok(matches('1.10', '1.10') && matches('r[12]', 'r1'))
  assert.not(matches('1.10', '1.2') || matches('007', '70'))
})

test('YAML merge keys copy fields, and own fields take precedence', () => {
  const text = `job:
  a: &defaults
    command: x
    retries: 5
    env: &env {V: 1.10}
  b:
    retries: 0
    <<: *defaults
    env: {<<: [*env], W: 2}
`
  const { command, retries, env } = read(work, 'a.yaml', text).job.b
  assert.equal([command, retries, env], ['x', 0, { V: '1.10', W: '2' }])
})

test('a name that messages cannot carry is refused', () => {
  const files = {
    'a.yaml': 'job: {a: {command: x, env: {__proto__: x}}}',
    'a.toml': '[job.a]\ncommand = "x"\nenv = { __proto__ = "x" }',
  }
  for (const [name, text] of Object.entries(files))
    assert.throws(() => read(work, name, text), /__proto__.*is a reserved name/)
  assert.throws(() => variablesOf(['__proto__=1']), /__proto__ is a reserved name/)
  const secret = { secret: ['__proto__=db'], env: [] }
  assert.throws(() => referencesOf(secret), /__proto__ is a reserved name/)
})

test('the relative path of an image is refused with advice', () => {
  assert.throws(() => read(work, 'a.yaml', 'job: {a: {image: ./img/bb}}'), /or the full path of/)
})

test.run()
