/** `meseta run`, `service run` and `job run` give the options of a task the same meaning. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { groupWork } from '../../../src/cli/commands/run/group.ts'
import { singleWork } from '../../../src/cli/commands/run/specs.ts'
import { documentHints, documentSettings, readOptions } from '../../../src/submit/tasks/document.ts'
import { runSettings } from '../../../src/submit/tasks/options.ts'
import { featuresOf } from '../../../src/workloads/fit/features.ts'
import { job, service } from '../../../src/workloads/spec.ts'
import { containerOf, limitsOf } from '../../../src/workloads/task-info.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('options of a task')

const defaultsOf = (settings: object) =>
  Object.fromEntries(Object.entries(settings).map(([key, schema]) => [key, schema.default]))

const asService = (given: object, words = ['serve']) =>
  readOptions(['service', service], { ...defaultsOf(documentSettings), ...given }, words, {})
const asJob = (given: object, words = ['serve']) =>
  readOptions(['job', job], { ...defaultsOf(documentSettings), ...given }, words, {})

const runWith = (given: object, operands: string[] = []) => ({
  options: { ...defaultsOf(runSettings), ...given },
  operands,
  name: 't',
  graceMs: 0,
  terminal: { env: {} },
})

function asGroup(text: string, given: object = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'meseta-group-'))
  try {
    writeFileSync(join(folder, 'group.toml'), text)
    return groupWork(runWith({ ...given, file: join(folder, 'group.toml') }))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

test('the same options give a task, a service and a job the same container and limits', () => {
  const given = {
    image: 'docker://redis:7',
    args: true,
    image_user: true,
    workdir: '/data',
    volume: ['/srv:/data:ro'],
    limit: ['mem:1GB', 'cpus:none', 'pids:5'],
    cap_add: ['net_admin'],
  }
  const { specs, placement } = singleWork(runWith(given, ['--port', '7000']))
  assert.equal(specs[0].limits, {
    mem: { value: 1024 },
    cpus: { value: 'Infinity' },
    pids: { value: 5 },
  })
  assert.is(specs[0].container.stop_signal, 'image')
  assert.equal(placement.features, ['images', 'registry', 'mounts', 'mem', 'pids'])
  for (const document of [asService, asJob].map((read) => read(given, ['--port', '7000']))) {
    assert.equal(document.args, specs[0].args)
    assert.equal(containerOf(document), specs[0].container)
    assert.equal(limitsOf(document), specs[0].limits)
    assert.equal(featuresOf(document), placement.features)
  }
})

test("a task gets its image's stop signal, unless it names one", () => {
  const image = 'docker://postgres:18'
  const ofDocument = (fields: object) => {
    const read = service.read({ image, ...fields })
    assert.ok(read.ok)
    return [read.value.stop_signal, containerOf(read.value)?.stop_signal]
  }
  // A new field in a stored document would replace its instances.
  assert.equal(ofDocument({}), [undefined, 'image'])
  assert.equal(ofDocument({ command: 'postgres -N 20' }), [undefined, 'image'])
  assert.equal(ofDocument({ stop_signal: 'TERM' }), ['SIGTERM', 'SIGTERM'])
  const ofOptions = (given: object) => [
    singleWork(runWith(given, ['postgres'])).specs[0].container?.stop_signal,
    ...[asService, asJob].map((read) => containerOf(read(given, ['postgres']))?.stop_signal),
  ]
  assert.equal(ofOptions({ image }), ['image', 'image', 'image'])
  assert.equal(ofOptions({ image, stop_signal: 'SIGHUP' }), ['SIGHUP', 'SIGHUP', 'SIGHUP'])
  assert.equal(ofOptions({}), [undefined, undefined, undefined])
})

test('a workdir without an image becomes a part of the command and of its check', () => {
  const given = { workdir: '/home/ann', health: './check' }
  const [spec] = singleWork(runWith(given, ['./fit', 'a'])).specs
  assert.is(spec.container, undefined)
  assert.match(spec.args.join(' '), /cd '\/home\/ann' .* \.\/fit a$/)
  assert.match(spec.healthCheck.command.value, /^cd '\/home\/ann' .*; \.\/check$/)
  assert.is(asJob(given).workdir, '/home/ann')
  assert.throws(() => asJob({ workdir: 'image' }), /--workdir image: requires --image/)
})

test('options that are not given leave the defaults of a document', () => {
  assert.equal(asService({}), service.read({ command: 'serve' }).value)
  assert.equal(asJob({}, ['a', 'b']), job.read({ command: ['a', 'b'] }).value)
})

test('a job has ports, a grace period, attributes and a shell', () => {
  const given = { port: ['http'], kill_grace: '1m', attribute: ['rack:r.7'], shell: true }
  const { ports, kill_grace, place, command } = asJob(given, ['ls', '| wc'])
  assert.equal([ports, kill_grace, command], [{ http: 0 }, 60, 'ls | wc'])
  assert.equal(place.on, { rack: 'r\\.7' })
})

test('the health check of a service finds its port by name or number, or takes the first', () => {
  const network = { port: ['admin'], net: 'bridge', publish: ['31080:80', '53/udp'] }
  const check = (health: string) => asService({ ...network, health }).health
  assert.equal(asService(network).ports, {
    admin: 0,
    'tcp-31080-80': { host: 31_080, to: 80 },
    'udp-53': { host: 0, to: 53, protocol: 'udp', private: false },
  })
  const times = { interval: 10, timeout: 10, failures: 3, grace: 10 }
  assert.equal(check('http://localhost/up?a=1'), { http: '/up?a=1', port: 'admin', ...times })
  assert.is(check('http://localhost:80').port, 'tcp-31080-80')
  assert.is(check('tcp://localhost:admin').tcp, 'admin')
  assert.is(check('bin/check').command, 'bin/check')
  assert.throws(() => check('tcp://localhost:53'), /the task has no port 53/)
  assert.throws(() => check('https://localhost/'), /must be http:/)
})

test('what a document cannot say is refused, with the name of the option', () => {
  const refused: Array<[object, RegExp]> = [
    [{ volume: ['db:data'] }, /--volume: db:data must be a directory of the host/],
    [{ mount: ['type=image,source=a,target=b'] }, /--mount: only "meseta run"/],
    [{ port: ['8080'] }, /^--port /],
    [{ attribute: ['rack:a', 'rack:b'] }, /--attribute: rack has two values/],
    [{ port: ['http'], health: '/ready' }, /could be a path or a program/],
    [{ health_interval: '5s' }, /--health-interval: requires --health/],
    [{ kill_grace: 'soon' }, /^--kill-grace /],
  ]
  for (const [given, problem] of refused) assert.throws(() => asService(given), problem)
  assert.throws(() => asService({}, []), /the command is missing/)
})

test('each option of run that services and jobs lack has a reason', () => {
  const lacking = Object.keys(runSettings).filter(
    (key) => !(key in documentSettings) && !(`--${key.replace('_', '-')}` in documentHints),
  )
  // These commands have operands or options of their own for them.
  assert.equal(lacking, ['name', 'file', 'timeout', 'role'])
})

test('a task in a file may lift a limit, as in a service', () => {
  const { specs, placement } = asGroup('[task.a]\ncommand = "x"\nlimits = { mem = "none" }')
  assert.equal(specs[0].limits, { mem: { value: 'Infinity' } })
  assert.equal(placement.features, [])
})

test('the options apply to all tasks in a file, and the network to the group', () => {
  const text = '[task.a]\ncommand = "x"\nmem = 64\nenv = { A = "own" }\n[task.b]\ncommand = "y"'
  const given = { mem: 100, env: ['A=all'], net: 'none', volume: ['db:data'] }
  const { specs, group, placement } = asGroup(text, given)
  const facts = specs.map(({ mem, env }) => `${mem} ${env.A}`)
  assert.equal(facts, ['64 own', '100 all'])
  const { volumes, network_infos } = specs[0].container
  const paths = volumes.map(({ container_path }) => container_path)
  assert.equal([paths, network_infos], [['shared', 'data'], undefined])
  assert.equal(group.container.network_infos, [{ name: 'none' }])
  assert.equal([placement.mem, placement.features], [164, ['network']])
  const tooLow = '[task.a]\ncommand = "x"\nlimits = { mem = 50 }'
  assert.throws(() => asGroup(tooLow, given), /task.a has a limit of 50 for mem/)
})

test.run()
