/** `meseta start` where there is no broker: what is wrong with the options is told all the same, at once. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('start')
const slow = { timeoutMs: 120_000 }

/** Nobody listens on this port. */
const nowhere = { MESETA_NATS_URL: 'nats://127.0.0.1:1' }
const waiting = /waiting for the broker/

/** Runs `meseta start` until it ends, or begins to wait for the broker. */
async function start(module: string, ...options: string[]) {
  const directory = options.includes('--work-dir')
    ? []
    : ['--work-dir', join(temporaryDirectory('start'), 'work')]
  const running = new Running(['start', module, ...directory, ...options], nowhere)
  running.child.stderr?.on('data', () => {
    if (waiting.test(running.stderr)) running.child.kill('SIGKILL')
  })
  return running.ended
}

const refused = {
  agent: [
    ['--ip', 'nonsense', /error: USAGE: ip: "nonsense"/],
    ['--resources', 'cpus:lots', /error: USAGE: resources: /],
    ['--attributes', 'rack', /error: USAGE: attributes: .*rack/],
    ['--fault-domain', 'north', /error: USAGE: fault_domain: /],
    ['--oversubscribed-resources', 'cpus', /error: USAGE: oversubscribed_resources: /],
    ['--qos-controller', './nobody.js', /error: USAGE: .*qos_controller: .*nobody/],
    ['--gc-disk-headroom', '2', /error: USAGE: --gc-disk-headroom: /],
  ],
  master: [
    ['--weights', 'batch', /error: USAGE: weights: 'batch'/],
    ['--agent-removal-rate-limit', 'ten', /error: USAGE: agent_removal_rate_limit: 'ten'/],
    ['--recovery-agent-removal-limit', '101%', /error: USAGE: recovery_agent_removal_limit: /],
    ['--min-allocatable-resources', 'cpus', /error: USAGE: min_allocatable_resources: /],
    ['--allocator', './nobody.js', /error: USAGE: allocator policy '\.\/nobody\.js'/],
    ['--rate-limits', '{"limits": 1}', /error: USAGE: .*limits/],
    ['--fault-domain', 'north', /error: USAGE: fault_domain: /],
    ['--replicas', 'm1,m2,m3', /error: USAGE: log: replicas: this node, /],
  ],
} as const

test('"meseta wait" also waits for the broker, up to its time-out', slow, async () => {
  const { code, stderr } = await new Running(['wait', '--timeout', '300ms'], nowhere).ended
  assert.is(code, 124)
  assert.match(stderr, /not ready after 300ms: .*127\.0\.0\.1:1/)
})

test('options of the node may follow the module', slow, async () => {
  const { stderr } = await start('agent', '--nats', 'nats://127.0.0.1:2', '--log-format', 'json')
  assert.match(stderr, /"msg":"waiting for the broker.*127\.0\.0\.1:2/)
})

test('the configuration file may be named after the module', slow, async () => {
  const file = join(temporaryDirectory('start'), 'cluster.toml')
  writeFileSync(file, 'nats_url = "nats://127.0.0.1:2"\n[agent]\nresources = "cpus:one"\n')
  const { code, stderr } = await start('agent', '--config', file)
  assert.match(stderr, /error: USAGE: .*'cpus:one': must be a number/)
  assert.is(code, 2)
})

test('an agent starts with a resource called gpu, and warns of the name', slow, async () => {
  const own = ['--work-dir', temporaryDirectory('gpu'), '--resources', 'gpu:2']
  const agent = new Running(['start', '--nats', 'nats://127.0.0.1:2', 'agent', ...own])
  await agent.says(/waiting for the broker/)
  agent.child.kill('SIGTERM')
  assert.match((await agent.ended).stderr, 'gpu is a custom resource; did you mean gpus?')
})

test('a cluster whose agents would be refused is not started', slow, async () => {
  const { code, stdout, stderr } = await new Running(['up', '--once', '--resources', 'cpus:one'])
    .ended
  assert.match(stderr, /error: USAGE: --resources: 'cpus:one': must be a number/)
  assert.is(stdout, '')
  assert.is(code, 2)
})

test('a master whose log directory is a file ends with one sentence', slow, async () => {
  const directory = temporaryDirectory('start')
  writeFileSync(join(directory, 'log'), '')
  const { code, stderr } = await start('master', '--work-dir', directory)
  assert.is(code, 1)
  assert.match(
    stderr,
    /^error: STORAGE_FAILED: cannot write to the directory .*\/log: it is a file\n.*move it away\.\n$/,
  )
})

test('a node whose work directory cannot be written ends with one sentence', slow, async () => {
  const file = join(temporaryDirectory('start'), 'file')
  writeFileSync(file, '')
  const places = [join(file, 'work'), '/proc/nobody/work']
  for (const [module, place] of ['master', 'agent'].flatMap((each) =>
    places.map((place) => [each, place] as const),
  )) {
    const { code, stderr } = await start(module, '--work-dir', place)
    assert.match(stderr, /^error: \w+: .*cannot write to the directory .*: .*\n {2}\S.*\n$/)
    assert.is(code, 1)
  }
})

test(
  'a node ends with its parent, even if the parent died while the node was loading',
  slow,
  async () => {
    const work = join(temporaryDirectory('start'), 'work')
    const child = spawn(
      process.execPath,
      [...mesetaCommand(), 'start', 'agent', '--work-dir', work],
      { env: { ...userEnvironment(), ...nowhere }, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] },
    )
    child.disconnect()
    const [code] = await once(child, 'exit')
    assert.is(code, 0)
  },
)

for (const [module, cases] of Object.entries(refused)) {
  test(`a wrong option of the ${module} is reported without a broker`, slow, async () => {
    for (const [option, value, sentence] of cases) {
      const { code, stderr } = await start(module, option, value)
      assert.match(stderr, sentence, option)
      assert.is(code, 2, option)
    }
  })

  test(`the ${module} waits for the broker when nothing is wrong`, slow, async () => {
    const { stderr } = await start(module)
    assert.match(stderr, waiting)
  })
}

test.run()
