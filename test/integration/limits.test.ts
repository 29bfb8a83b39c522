/** What a container with limits is kept to, by the control groups of the host. */
import { execFileSync } from 'node:child_process'
import {
  accessSync,
  constants,
  existsSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { ownCgroups } from '../../src/runtime/index.ts'
import { ContainerLab } from '../support/container-lab.ts'
import { isBetween, load, peakMb } from '../support/load.ts'
import { rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('limits')
const slow = { timeoutMs: 120_000 }

const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '')
const groups = ownCgroups(read('/proc/self/mountinfo'), read('/proc/self/cgroup'))
const own = groups.get('memory') ?? groups.get('')
const limited = test.skipIf(!isWritable(own) && 'this needs root, or a delegated control group')

function isWritable(folder: string | undefined): boolean {
  try {
    accessSync(`${folder}/cgroup.procs`, constants.W_OK)
    return true
  } catch {
    return false
  }
}

const labs: ContainerLab[] = []
async function start(
  options: Parameters<typeof ContainerLab.start>[0] = {},
): Promise<ContainerLab> {
  const lab = await ContainerLab.start(options)
  labs.push(lab)
  return lab
}
test.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

const scalar = (name: string, value: number) =>
  ({ name, type: 'SCALAR', scalar: { value } }) as const
const amounts = (cpus: number, mem: number) => ({
  resources: [scalar('cpus', cpus), scalar('mem', mem)],
})
/** Groups of that container, wherever they are. */
const groupsOf = (id: string) =>
  [...new Set(groups.values())]
    .map((folder) => folder.replace(/\/agent$/, ''))
    .concat('/sys/fs/cgroup/meseta-tasks.scope')
    .map((folder) => `${folder}/meseta-limits/${id}`)
    .filter(existsSync)
/** What stands beside a sandbox: the record of its process alone, if nothing was forgotten. */
const beside = (sandbox: string) =>
  readdirSync(join(sandbox, '..'))
    .filter((name) => name.startsWith(`${sandbox.split('/').at(-1)}.`))
    .sort()

const fill = 'exec tail /dev/zero'

limited('a task that uses more memory than it was given fails with the numbers', slow, async () => {
  const lab = await start({ isolation: 'cgroups/mem' })
  const hog = await lab.run('hog', fill, amounts(0.1, 64))
  const neighbour = await lab.run('neighbour', 'sleep 600', amounts(0.1, 64))
  const { state, reason, message = '', limitation, usage } = await hog.ended()
  assert.ok(isBetween(peakMb(usage), 63, 65), JSON.stringify(usage))
  assert.equal([state, reason], ['TASK_FAILED', 'REASON_CONTAINER_LIMITATION_MEMORY'])
  assert.match(message, /^Memory limit exceeded: limit 64 MB, peak 6[345] MB$/)
  assert.is(limitation?.resources?.[0]?.name, 'mem')
  assert.equal(groupsOf('hog'), [])
  assert.equal(beside(hog.sandbox), ['hog.exit', 'hog.pid', 'hog.shim', 'hog.usage'])
  await neighbour.running()
  assert.is(neighbour.statuses.at(-1)?.state, 'TASK_RUNNING')
})

limited(
  'a child that is killed for its memory ends the task, whose command only waits',
  slow,
  async () => {
    const lab = await start({ isolation: 'cgroups/mem' })
    const task = await lab.run('parent', `(${fill}); exec sleep 600`, amounts(0.1, 64))
    assert.is((await task.ended()).reason, 'REASON_CONTAINER_LIMITATION_MEMORY')
  },
)

limited(
  'a task has the limits of its team, and shares them with a nested container',
  slow,
  async () => {
    const lab = await start({ isolation: 'cgroups/cpu,cgroups/mem,cgroups/pids' })
    const team = {
      name: 'shop',
      user: { name: 'team-shop', uid: 1_900_000_001 },
      own_user: false,
      users: [],
      new_privileges: false,
      capabilities: [],
      memory_limit: true,
      processes: 20,
      hosts: [],
    }
    lab.teams = { isInTeam: true, team, users: [] }
    const task = await lab.run('task', 'sleep 600', amounts(0.1, 64))
    await task.running()
    const limitsOf = (file: string) =>
      groupsOf('task').map((group) => read(`${group}/${file}`).trim())
    assert.ok(limitsOf('pids.max').includes('20'))
    lab.teams = { ...lab.teams, within: { sandbox: task.sandbox, control: task.sandbox } }
    await lab.run('nested', fill, amounts(0.1, 4096))
    assert.match((await task.ended()).message ?? '', /^Memory limit exceeded: limit 64 MB/)
  },
)

limited('an exit status like that of a kill is no matter of memory', slow, async () => {
  const lab = await start({ isolation: 'cgroups/mem' })
  const task = await lab.run('killed', 'kill -9 $$', amounts(0.1, 64))
  const { state, reason, message } = await task.ended()
  assert.equal(
    [state, reason, message],
    ['TASK_FAILED', undefined, 'Command terminated by signal 9'],
  )
})

limited(
  'busy loops get the processor time that their task was given, and no more',
  slow,
  async () => {
    const lab = await start({ isolation: 'cgroups/cpu', cgroups_enable_cfs: true })
    const loop = 'while :; do :; done'
    const task = await lab.run('busy', `(${loop}) & ${loop}`, amounts(0.5, 32))
    await task.running()
    const pids = () =>
      groupsOf('busy').flatMap((group) =>
        readFileSync(`${group}${existsSync(`${group}/task`) ? '/task' : ''}/cgroup.procs`, 'utf8')
          .split('\n')
          .filter(Boolean),
      )
    await until(() => new Set(pids()).size >= 2, { what: 'both loops' })
    const ticks = () =>
      [...new Set(pids())].reduce((sum, pid) => {
        const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/.*\) /, '').split(' ')
        return sum + Number(fields[11]) + Number(fields[12])
      }, 0)
    const beganMs = performance.now()
    const before = ticks()
    // The kernel takes an overrun back in later periods, so only the average is limited.
    const isLimited = () => {
      const used = (ticks() - before) / 100
      const seconds = (performance.now() - beganMs) / 1000
      return seconds > 2 && used / seconds < 0.55
    }
    await until(isLimited, { what: 'an average of half a processor' })
  },
)

limited(
  'a fork bomb ends with its task, and stays within its number of processes',
  slow,
  async () => {
    const lab = await start({ isolation: 'cgroups/pids', cgroups_pids_max: 40 })
    const bomb = await lab.run(
      'bomb',
      // The shell that cannot fork any more ends; its task does not.
      '(f() { f | f & }; while :; do f; done) 2>/dev/null & exec sleep 600',
    )
    await bomb.running()
    const counts = () =>
      groupsOf('bomb')
        .map((group) => read(`${group}/pids.current`))
        .filter(Boolean)
        .map(Number)
    const failures = () =>
      Number(
        /max (\d+)/.exec(
          groupsOf('bomb')
            .map((group) => read(`${group}/pids.events`))
            .join(),
        )?.[1],
      )
    await until(() => failures() > 0, { what: 'the end of its room' })
    assert.ok((counts()[0] ?? 0) <= 40)
    const neighbour = await lab.run('neighbour', 'echo fine')
    assert.is((await neighbour.ended()).state, 'TASK_FINISHED')
    bomb.kill()
    assert.is((await bomb.ended()).state, 'TASK_KILLED')
    assert.equal(groupsOf('bomb'), [])
  },
)

limited(
  'after kill -9 of the agent a task keeps its limits, and leaves nothing',
  slow,
  async () => {
    const lab = await start({ isolation: 'cgroups/mem,cgroups/cpu,cgroups/pids' })
    const script = `while [ ! -e go ]; do sleep 0.05; done; ${fill}`
    const hog = await lab.run('hog', script, amounts(0.1, 64))
    const ended = await lab.run(
      'ended',
      'while [ ! -e go ]; do sleep 0.05; done; exit 3',
      amounts(0.1, 64),
    )
    await Promise.all([hog.running(), ended.running()])
    await lab.restart()
    for (const { sandbox } of [hog, ended]) writeFileSync(join(sandbox, 'go'), '')
    assert.is((await hog.ended()).reason, 'REASON_CONTAINER_LIMITATION_MEMORY')
    assert.is((await ended.ended()).message, 'Command exited with status 3')
    assert.equal([...groupsOf('hog'), ...groupsOf('ended')], [])
  },
)

limited('a killed task keeps what all its processes used, also after a restart', slow, async () => {
  const lab = await start({ isolation: 'cgroups/mem' })
  const part = (file: string) => load({ mb: 30, cpuSecs: 0.2, file, staySecs: 600 })
  const script = `${part('a')} & (setsid ${part('b')} &); wait`
  const tasks = [
    await lab.run('later', script, amounts(0.1, 256)),
    await lab.run('meanwhile', script, amounts(0.1, 256)),
  ] as const
  const files = tasks.flatMap(({ sandbox }) => [join(sandbox, 'a'), join(sandbox, 'b')])
  await until(() => files.every(existsSync), { what: 'their work' })
  await lab.restart(async () => {
    process.kill(Number.parseInt(read(`${tasks[1].sandbox}.pid`), 10), 'SIGKILL')
    await until(() => existsSync(`${tasks[1].sandbox}.exit`), { what: 'its end' })
  })
  tasks[0].kill()
  for (const task of tasks) {
    const { usage = {} } = await task.ended()
    const text = JSON.stringify(usage)
    assert.equal(Object.keys(usage), ['duration_secs', 'cpu_secs', 'mem_peak_bytes'])
    // In a slow kernel, filling the memory alone takes seconds.
    assert.ok(isBetween(usage.cpu_secs, 0.38, 3 * (usage.duration_secs ?? 0)), text)
    assert.ok(isBetween(peakMb(usage), 60, 100), text)
  }
})

limited('it tells what a task uses, and nothing that it does not know', slow, async () => {
  const lab = await start({ isolation: 'cgroups/cpu', cgroups_enable_cfs: true })
  const resources = amounts(0.5, 64)
  // Works for longer than a period of the CPU limit, which the kernel counts only then.
  const work = 'i=0; while [ $((i+=1)) -lt 200000 ]; do :; done'
  const script = `${work}; head -c 20000000 /dev/zero > file; cat file > /dev/null; exec sleep 600`
  const known = await lab.run('known', script, { ...resources, limits: { mem: { value: 128 } } })
  const plain = await lab.run('plain', 'sleep 600')
  await Promise.all([known.running(), plain.running()])
  await until(async () => ((await lab.usage(known)).mem_cache_bytes ?? 0) >= 20_000_000, {
    what: 'its file in memory',
  })
  const first = await lab.usage(known)
  assert.equal([first.cpus_limit, first.mem_limit_bytes], [0.5, 128 * 2 ** 20])
  assert.ok((first.mem_total_bytes ?? 0) >= (first.mem_cache_bytes ?? 0))
  assert.is(first.disk_used_bytes, undefined)
  const { cpus_nr_periods: periods = 0 } = await lab.usage(known)
  assert.ok(periods >= (first.cpus_nr_periods ?? 0) && periods > 0)
  const { cpus_limit, mem_total_bytes } = await lab.usage(plain)
  assert.equal([cpus_limit !== undefined, mem_total_bytes], [true, undefined])
})

limited('statistics never go back, and agree with the kernel', slow, async () => {
  const lab = await start({ isolation: 'cgroups/cpu,cgroups/mem', cgroups_enable_cfs: true })
  // One process leaves the session of its task.
  const script = '(setsid sh -c "while :; do :; done" &); exec sleep 600'
  // So little that it reaches its limit on a busy machine, too.
  const task = await lab.run('t', script, amounts(0.05, 64))
  await task.running()
  const kernel = () => {
    const files = ['cpu.stat', 'memory.usage_in_bytes', 'memory.current']
    const texts = groupsOf('t').flatMap((group) => files.map((file) => read(join(group, file))))
    const number = (name: string) =>
      Number(new RegExp(`^${name} ?(\\d+)$`, 'm').exec(texts.join('\n'))?.[1] ?? 0)
    return {
      cpus_nr_periods: number('nr_periods'),
      cpus_nr_throttled: number('nr_throttled'),
      cpus_throttled_time_secs: number('throttled_time') / 1e9 + number('throttled_usec') / 1e6,
      cpus_user_time_secs: number('user_usec') / 1e6,
      mem_total_bytes: number(''),
    }
  }
  const counters = ['cpus_nr_periods', 'cpus_nr_throttled', 'cpus_throttled_time_secs'] as const
  const times = kernel().cpus_user_time_secs > 0 ? (['cpus_user_time_secs'] as const) : []
  for (let looks = 0; looks < 5; looks++) {
    const before = kernel()
    const told = await lab.usage(task)
    const after = kernel()
    for (const name of [...counters, ...times]) {
      const value = told[name] ?? -1
      assert.ok(before[name] <= value && value <= after[name], `${name}: ${value}`)
    }
    await until(() => kernel().cpus_nr_throttled > after.cpus_nr_throttled, { what: 'a new count' })
  }
  const agrees = async () =>
    kernel().mem_total_bytes === (await lab.usage(task)).mem_total_bytes &&
    (await lab.processes(task))?.processes === 2
  await until(agrees, { what: 'the same memory, and both processes' })
})

const asRoot = test.skipIf(
  rootProblem() ?? (!isWritable(own) && 'this needs root, or a delegated control group'),
)
asRoot(
  'limited tasks are in a delegated group, and their agent can start again',
  slow,
  async () => {
    const lab = await start({ isolation: 'cgroups/mem' })
    const task = await lab.run('t', 'sleep 600', amounts(0.1, 64))
    await task.running()
    // As systemd starts it.
    execFileSync('/bin/sh', ['-c', 'echo $$ > "$1/cgroup.procs"', 'sh', own ?? ''])
    const found = groupsOf(basename(task.sandbox))
    assert.ok(found.length > 0)
    if (groups.has('memory') || !existsSync('/run/systemd/system')) return
    const unit = basename(dirname(dirname(found[0])))
    assert.is(String(execFileSync('systemctl', ['show', '-P', 'Delegate', unit])), 'yes\n')
    execFileSync('systemctl', ['daemon-reload'])
    // The kernel protects no more memory than each parent has.
    for (let group = found[0]; group !== '/sys/fs/cgroup'; group = dirname(group))
      assert.ok(Number(read(`${group}/memory.low`)) >= 64 * 2 ** 20, group)
  },
)

test.run()
