import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { groupFolders, usableFolder } from '../../../src/adapters/processes/cgroups.ts'
import { isRunning, readProcess } from '../../../src/adapters/processes/process-table.ts'
import { systemProcesses } from '../../../src/adapters/processes/system-processes.ts'
import { systemDisk } from '../../../src/adapters/storage/disk.ts'
import { systemClock } from '../../../src/adapters/system/system-clock.ts'
import type { Processes, SpawnOptions } from '../../../src/runtime/ports.ts'
import { parseExit, parseGroup } from '../../../src/runtime/process-record.ts'
import { text } from '../../support/contracts/disk.ts'
import { command, processesContract, processRefusal } from '../../support/contracts/processes.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'
import { until } from '../../support/wait.ts'

const test = suite('system processes')

const root = temporaryDirectory('processes')
const started = new Set<number>()
const settings = { clock: systemClock, adoptedPollMs: 20 }
const system = systemProcesses(settings)
/** As machines have it or not: each must keep the same promises. */
const kinds = {
  'as this machine has it': system,
  'without control groups': systemProcesses({ ...settings, cgroups: [] }),
  'without Perl': systemProcesses({ ...settings, perl: '' }),
  'without both': systemProcesses({ ...settings, perl: '', cgroups: [] }),
}

function noted(processes: Processes): Processes {
  return {
    ...processes,
    async spawn(options) {
      const handle = await processes.spawn(options)
      started.add(handle.pid)
      return handle
    },
  }
}

const processes = noted(system)

// Each one leads a group; what a failed test left behind must not stay.
test.after(() => {
  for (const pid of started) if (system.groupAlive(pid)) system.kill(pid, 'SIGKILL', true)
  for (const each of Object.values(kinds)) each.close()
})

for (const subject of Object.values(kinds).map(noted)) {
  processesContract(test, () => ({
    processes: subject,
    disk: systemDisk,
    root: temporaryDirectory('processes'),
    wait: (promise) => promise,
    until: async (condition) => {
      await until(condition, { what: 'the condition of a process' })
    },
  }))
}

const shell = (script: string, options = {}) =>
  command(root, 'sh', { args: ['-c', script], ...options })

test('a process gets its directory, exactly its environment, and an empty input', async () => {
  const stdoutPath = `${root}/seen`
  const env = { PATH: '/usr/bin:/bin', MESETA_TASK_ID: 't1' }
  const process = await processes.spawn(shell('pwd; env | sort; cat', { stdoutPath, env }))
  assert.is((await process.exited).code, 0)
  const lines = text(await systemDisk.readFile(stdoutPath))
    .trimEnd()
    .split('\n')
  const own = lines.filter((line) => !/^(PWD|OLDPWD|SHLVL|_)=/.test(line))
  assert.equal(own, [root, 'MESETA_TASK_ID=t1', 'PATH=/usr/bin:/bin'])
})

test('both outputs may share one file', async () => {
  const path = `${root}/both`
  const options = { stdoutPath: path, stderrPath: path }
  const process = await processes.spawn(shell('echo out; echo err >&2', options))
  await process.exited
  assert.is(text(await systemDisk.readFile(path)), 'out\nerr\n')
})

test('a detached process leads its own session and group', async () => {
  const process = await processes.spawn(command(root, 'sleep 600'))
  const stat = readProcess(process.pid)
  assert.is(stat?.processGroup, process.pid)
  assert.is(stat?.startTime, process.startTime)
  processes.kill(process.pid, 'SIGKILL', true)
  await process.exited
})

test('a missing directory, a file that is not a program and an impossible output give different errors', async () => {
  const missing = command(`${root}/none`, 'true')
  assert.is(await processRefusal(() => processes.spawn(missing)), 'NOT_FOUND')
  const error = await processes.spawn(missing).catch((reason: Error) => reason)
  assert.match((error as Error).message, `working directory ${root}/none does not exist`)
  await systemDisk.writeFile(`${root}/data`, new Uint8Array(4))
  const data = command(root, `${root}/data`)
  assert.is(await processRefusal(() => processes.spawn(data)), 'DENIED')
  const output = command(root, 'true', { stdoutPath: `${root}/none/out` })
  assert.is(await processRefusal(() => processes.spawn(output)), 'SPAWN_FAILED')
})

test('a group lives as long as any of its processes, not counting zombies', async () => {
  const pidPath = `${root}/child.pid`
  // The shell never waits for its first child, which stays a zombie until the shell ends.
  const script = `true & sleep 600 & echo $! > ${pidPath}; exec sleep 600`
  const leader = await processes.spawn(shell(script))
  const child = await until(async () => Number(text(await systemDisk.readFile(pidPath))), {
    what: 'the pid of the child',
  })
  processes.kill(leader.pid, 'SIGKILL', false)
  await leader.exited
  assert.ok(processes.groupAlive(leader.pid), 'its child is alive')
  processes.kill(child, 'SIGKILL', false)
  await until(() => !processes.groupAlive(leader.pid), { what: 'the end of the group' })
})

test('an adopted zombie counts as ended, and so does a group of zombies', async () => {
  const pidPath = `${root}/zombie.pid`
  // `exec` turns the parent into a program that never waits for the child it has.
  const waiting = `while [ ! -e ${root}/go ]; do sleep 0.02; done`
  const script = `setsid sh -c '${waiting}' & echo $! > ${pidPath}; exec sleep 600`
  const parent = await processes.spawn(shell(script))
  const child = await until(async () => Number(text(await systemDisk.readFile(pidPath))), {
    what: 'the pid of the child',
  })
  await until(() => processes.groupAlive(child), { what: 'the group of the child' })
  const adopted = await processes.adopt(child, readProcess(child)!.startTime)
  await systemDisk.writeFile(`${root}/go`, new Uint8Array())
  assert.equal(await adopted!.exited, { code: null, signal: null })
  assert.is(readProcess(child)?.state, 'Z')
  assert.not(processes.groupAlive(child))
  processes.kill(parent.pid, 'SIGKILL', true)
  await parent.exited
})

test('starting a process leaves no file open', async () => {
  const count = async () => (await systemDisk.list('/proc/self/fd')).length
  const before = await count()
  const options = { stdoutPath: `${root}/o`, stderrPath: `${root}/e` }
  for (let i = 0; i < 20; i += 1) {
    const process = await processes.spawn(command(root, 'true', options))
    await process.exited
    await processes.spawn(command(root, 'none', options)).catch(() => undefined)
  }
  assert.is(await count(), before)
})

test('a burst of starts does not block the event loop', async () => {
  let turns = 0
  let starting = true
  const count = (): void => {
    turns += 1
    if (starting) systemClock.defer(count)
  }
  systemClock.defer(count)
  const starts = Array.from({ length: 60 }, () => processes.spawn(command(root, 'true')))
  const handles = await Promise.all(starts)
  starting = false
  await Promise.all(handles.map(({ exited }) => exited))
  assert.ok(turns >= 4, `${turns} turns`)
})

/** Moves a process away from its starter in each way that programs do. */
const escapes = {
  timeout: 'timeout 600 sleep 600 &',
  setsid: 'setsid sleep 600 &',
  'a double fork': '(setsid sh -c "sleep 600 & exit" &) &',
  'a daemon without variables': 'env -i setsid sleep 600 & sleep 600 &',
}

for (const [how, subject] of Object.entries(kinds)) {
  test(`${how}: a recorded process reports its end even if its starter is gone`, async () => {
    const record = join(temporaryDirectory('processes'), 'run')
    const perl = how === 'without Perl' || how === 'without both' ? { perl: '' } : {}
    const starter = systemProcesses({ ...settings, ...perl })
    const script = 'while [ ! -e go ]; do sleep 0.02; done; exit 7'
    const { pid } = await starter.spawn(shell(script, { record, cwd: dirname(record) }))
    started.add(pid)
    starter.close()
    writeFileSync(join(dirname(record), 'go'), '')
    const status = await until(() => parseExit(readFileSync(`${record}.exit`, 'utf8')), {
      what: 'the exit status',
    })
    assert.is(status, 7)
  })

  for (const [what, line] of Object.entries(escapes)) {
    test(`${how}: ${what} does not outlive the recorded process that started it`, async () => {
      const cwd = temporaryDirectory('processes')
      const record = cwd
      const env = { PATH: '/usr/bin:/bin', MESOS_SANDBOX: record }
      const script = `${line} touch begun; exec sleep 600`
      const { pid, exited } = await subject.spawn(shell(script, { record, cwd, env }))
      started.add(pid)
      const left = () => workingIn(cwd).filter((each) => each !== pid)
      await until(() => existsSync(join(cwd, 'begun')) && left().length > 0, { what: 'its start' })
      assert.ok(subject.kill(pid, 'SIGTERM', false))
      assert.is((await exited).code, 143)
      await until(() => left().length === 0, { what: 'the end of what it left behind' })
    })
  }

  test(`${how}: a recorded process has all of its variables and no others`, async () => {
    const record = join(temporaryDirectory('processes'), 'run')
    const env = { PATH: '/usr/bin:/bin', 'my.var': '1', 'a-b': 'x=y', EMPTY: '', LINES: 'a\nb' }
    const stdoutPath = `${record}.out`
    const options = { record, env, stdoutPath }
    await (await subject.spawn(command(root, 'env -0', options))).exited
    const seen = readFileSync(stdoutPath, 'utf8').split('\0').filter(Boolean).sort()
    assert.equal(
      seen,
      Object.entries(env)
        .map((pair) => pair.join('='))
        .sort(),
    )
  })

  test(`${how}: of many recorded processes at once, a refused one disturbs no other`, async () => {
    const directory = temporaryDirectory('processes')
    const start = (name: string, more: Partial<SpawnOptions> = {}) => {
      const record = join(directory, name)
      const options = { record, stdoutPath: `${record}.out`, pipesOutput: true, ...more }
      return subject.spawn(shell('echo $NAME', { ...options, env: { NAME: name } }))
    }
    const first = start('first')
    const refusals = [
      processRefusal(() => start('first')),
      processRefusal(() => start('nowhere', { stderrPath: join(directory, 'no/such/file') })),
    ]
    const last = start('last')
    await Promise.all(refusals)
    for (const [name, handle] of Object.entries({ first, last })) {
      assert.is((await (await handle).exited).code, 0)
      assert.is(readFileSync(join(directory, `${name}.out`), 'utf8'), `${name}\n`)
    }
    assert.not(readdirSync(directory).some((name) => name.endsWith('.pipes')))
    assert.not(existsSync(join(directory, 'nowhere.shim')))
  })

  test(`${how}: a recorded process gets no file of its launcher, and ignores no signal`, async () => {
    const record = join(temporaryDirectory('processes'), 'run')
    const stdoutPath = `${record}.out`
    const script = 'readlink /proc/$$/fd/*; grep -E "^Sig(Ign|Blk)" /proc/self/status'
    const options = shell(script, { command: '/bin/sh', record, stdoutPath })
    await (await subject.spawn(options)).exited
    const seen = readFileSync(stdoutPath, 'utf8')
    const files = seen.split('\n').filter((path) => path.startsWith(record) || /cgroup/.test(path))
    assert.equal(files, [stdoutPath])
    assert.match(seen, /SigBlk:\t0+\nSigIgn:\t0+\n$/)
  })

  test(`${how}: a recorded process may be a script without #!`, async () => {
    const record = join(temporaryDirectory('processes'), 'run')
    writeFileSync(`${record}.sh`, 'exit $CODE\n', { mode: 0o755 })
    const options = command(root, `${record}.sh`, { record, env: { CODE: '7' } })
    assert.is((await (await subject.spawn(options)).exited).code, 7)
  })

  if (process.getuid?.() === 0)
    test(`${how}: another user's process without outputs does not get to own /dev/null`, async () => {
      const record = join(temporaryDirectory('processes'), 'run')
      const { uid } = statSync('/dev/null')
      const options = { record, cwd: '/', uid: 65534, gid: 65534 }
      assert.is((await (await subject.spawn(shell('true', options))).exited).code, 0)
      assert.is(statSync('/dev/null').uid, uid)
    })

  if (process.getuid?.() === 0)
    test(`${how}: a recorded process runs as another user, with that user's groups only`, async () => {
      const directory = temporaryDirectory('processes')
      const record = join(directory, 'run')
      const stdoutPath = `${record}.out`
      const uid = 65534
      const gid = 65534
      mkdirSync(join(directory, 'work'))
      const cwd = join(directory, 'work')
      await systemDisk.giveTo(cwd, { uid, gid })
      const variables = { PATH: '/usr/bin:/bin', 'my.var': '1' }
      const script = 'id -u; id -g; id -G; env | grep my.var; touch mine; echo again >>/dev/stdout'
      const options = { record, cwd, stdoutPath, uid, gid, groups: [65534, 4, 20] }
      const { exited } = await subject.spawn({
        ...command(cwd, 'env', { ...options, env: variables }),
        args: ['bash', '-c', script],
      })
      assert.is((await exited).code, 0, readFileSync(stdoutPath, 'utf8'))
      const lines = readFileSync(stdoutPath, 'utf8').trim().split('\n')
      assert.equal(lines, ['65534', '65534', '65534 4 20', 'my.var=1', 'again'])
      assert.is(statSync(join(cwd, 'mine')).uid, uid)
    })
}

/** Processes whose working directory it is. */
function workingIn(directory: string): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => {
      try {
        return (
          pid > 0 && readlinkSync(`/proc/${pid}/cwd`) === directory && isRunning(readProcess(pid))
        )
      } catch {
        return false
      }
    })
}

const [folder] = groupFolders()
/** Most users may not make groups, and some machines let nobody. */
const hasGroups = folder !== undefined && usableFolder([folder]) !== undefined
const inGroups = test.skipIf(!hasGroups && 'this needs root, or a delegated control group')

for (const perl of [undefined, '']) {
  const how = perl === '' ? 'without Perl' : 'as this machine has it'
  const more = perl === undefined ? {} : { perl }

  inGroups(`${how}: nothing escapes from a control group, and none stays behind`, async () => {
    const starter = systemProcesses({ ...settings, ...more })
    const record = join(temporaryDirectory('processes'), 'run')
    // Neither its variables nor its directory tell where it comes from.
    const script = `cd /; env -i setsid sleep 600 & echo $! > ${record}.child; wait`
    const { pid, exited } = await starter.spawn(shell(script, { record }))
    started.add(pid)
    const child = await until(
      async () => Number(text(await systemDisk.readFile(`${record}.child`))),
      {
        what: 'the pid of the child',
      },
    )
    started.add(child)
    const group = parseGroup(readFileSync(`${record}.shim`, 'utf8')) ?? ''
    assert.match(group, /\/meseta\/run\.\d+\.\d+$/)
    assert.ok(starter.kill(pid, 'SIGKILL', false))
    await exited
    await until(() => !existsSync(group), { what: 'the end of the group' })
    assert.not(isRunning(readProcess(child)))
    starter.close()
  })

  inGroups(`${how}: a process begins in the control groups that it is given`, async () => {
    const starter = systemProcesses({ ...settings, ...more })
    const record = join(temporaryDirectory('processes'), 'run')
    const cgroups = groupFolders().map((each) => `${each}/meseta-test.${process.pid}`)
    for (const each of cgroups) mkdirSync(each)
    const { pid, exited } = await starter.spawn(shell('exec sleep 600', { record, cgroups }))
    started.add(pid)
    await until(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').startsWith('sleep'), {
      what: 'the command',
    })
    for (const each of cgroups)
      assert.is(readFileSync(`${each}/cgroup.procs`, 'utf8').trim(), String(pid))
    starter.kill(pid, 'SIGKILL', true)
    await exited
    await until(() => cgroups.every((each) => starter.clearGroup(each)), { what: 'their end' })
    assert.not(existsSync(cgroups[0]!))
    starter.close()
  })

  inGroups(`${how}: a process does not start without the limits that it is given`, async () => {
    const starter = systemProcesses({ ...settings, ...more })
    const group = `${folder}/meseta-limits-test.${process.pid}`
    const isNew = existsSync(`${folder}/cgroup.controllers`)
    const file = `${group}/${isNew ? 'cgroup.max.depth' : 'notify_on_release'}`
    const start = (name: string, limits: SpawnOptions['limits']) => {
      const record = join(temporaryDirectory('processes'), name)
      const script = `cat ${file} > ${record}.seen`
      const cgroups = [group]
      return { record, begun: starter.spawn(shell(script, { record, cgroups, limits })) }
    }
    const refused = start('refused', [[`${group}/no-such-file`, '1']])
    assert.is(await processRefusal(() => refused.begun), 'NOT_FOUND')
    assert.not(existsSync(`${refused.record}.shim`))
    const limited = start('limited', [[file, '1']])
    await (await limited.begun).exited
    assert.is(readFileSync(`${limited.record}.seen`, 'utf8'), '1\n')
    await until(() => starter.clearGroup(group), { what: 'the end of the group' })
    starter.close()
  })
}

function parentOf(pid: number): number {
  return Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
}

test('when the launcher is killed its commands run on, and their end is noticed', async () => {
  const starter = systemProcesses(settings)
  const record = join(temporaryDirectory('processes'), 'run')
  const { pid, exited } = await starter.spawn(
    shell('setsid sleep 600 & exec sleep 600', { record }),
  )
  started.add(pid)
  await until(() => existsSync(`${record}.pid`), { what: 'its record' })
  const group = parseGroup(readFileSync(`${record}.pid`, 'utf8'))
  const launcher = parentOf(pid)
  assert.match(readFileSync(`/proc/${launcher}/cmdline`, 'utf8'), /meseta-launcher/)
  process.kill(launcher, 'SIGKILL')
  await until(() => parentOf(pid) !== launcher, { what: 'the end of the launcher' })
  assert.ok(starter.groupAlive(pid))
  assert.ok(starter.kill(pid, 'SIGTERM', true))
  assert.equal(await exited, { code: null, signal: null })
  if (group !== undefined) {
    await until(() => !existsSync(group), { what: 'the end of what was left of the command' })
  }
  const next = await starter.spawn(shell('exit 4', { record: `${record}-2` }))
  assert.is((await next.exited).code, 4, 'there is another launcher')
  starter.close()
})

/** CAP_SYS_ADMIN. */
const mayMount =
  existsSync('/proc/self/status') &&
  (BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]}`) >> 21n) &
    1n

for (const [how, subject] of Object.entries(kinds)) {
  const withMounts = test.skipIf(!mayMount && 'this needs the right to mount')

  withMounts(
    `${how}: a process alone sees what is mounted for it, as another user too`,
    async () => {
      const directory = temporaryDirectory('processes')
      const record = join(directory, 'run')
      const source = join(directory, 'source')
      const target = join(directory, 'target')
      for (const each of [source, target]) mkdirSync(each)
      // Any user may enter and write, but for the mount.
      for (const each of [directory, source, target]) chmodSync(each, 0o777)
      writeFileSync(join(source, 'file'), 'seen\n')
      const mounts = [{ source, target, readOnly: true }]
      const script = `id -u; cat ${target}/file; touch ${target}/more || echo refused; echo $VALUE`
      const stdoutPath = `${record}.out`
      const env = { PATH: '/usr/bin:/bin', VALUE: 'a b' }
      const ids = { uid: 65534, gid: 65534, groups: [65534] }
      const { exited } = await subject.spawn(
        shell(script, { record, mounts, stdoutPath, env, ...ids }),
      )
      assert.is((await exited).code, 0)
      assert.is(readFileSync(stdoutPath, 'utf8'), '65534\nseen\nrefused\na b\n')
      assert.equal(readdirSync(target), [])
    },
  )

  withMounts(`${how}: a process reaches only its own part of a closed directory`, async () => {
    const directory = temporaryDirectory('processes')
    chmodSync(directory, 0o755)
    const closed = join(directory, 'closed')
    const record = join(directory, 'run')
    mkdirSync(closed, 0o700)
    for (const name of ['own', 'other']) mkdirSync(join(closed, name), 0o755)
    const cwd = join(closed, 'own')
    chmodSync(cwd, 0o777)
    const stdoutPath = `${record}.out`
    const own = { cwd, reachable: [cwd, join(closed, 'missing')], rights: { umask: 0o027 } }
    const script = `ls ${closed}; touch a; perl -e 'rename "a", "${cwd}/b" or die'; stat -c %a b`
    const ids = { uid: 65534, gid: 65534, groups: [65534], env: { PATH: '/usr/bin:/bin' } }
    const { exited } = await subject.spawn(shell(script, { record, stdoutPath, ...own, ...ids }))
    assert.is((await exited).code, 0)
    assert.is(readFileSync(stdoutPath, 'utf8'), 'own\n640\n')
    assert.equal(readdirSync(closed), ['other', 'own'])
  })

  withMounts(`${how}: a process can be kept from seeing those of other users`, async () => {
    const directory = temporaryDirectory('processes')
    const ids = { uid: 65534, gid: 65534, groups: [65534], env: { PATH: '/usr/bin:/bin' } }
    const script = `stat -c %u /proc/$$/ /proc/${process.pid}/`
    const ownersSeen = async (name: string, more: { hidesProcesses?: true }) => {
      const record = join(directory, name)
      const stdoutPath = `${record}.out`
      await (await subject.spawn(shell(script, { record, stdoutPath, ...ids, ...more }))).exited
      return readFileSync(stdoutPath, 'utf8')
    }
    assert.is(await ownersSeen('hidden', { hidesProcesses: true }), '65534\n')
    assert.is(await ownersSeen('plain', {}), '65534\n0\n', "the host's /proc stays as it was")
  })
}

const changesOfUser = {
  setuid: 'POSIX::setuid(65534)',
  seteuid: '$> = 65534',
  'a child process': 'system "setpriv --reuid 65534 test -e data/rows" and die; $> = 65534',
}

for (const [how, change] of Object.entries(changesOfUser)) {
  const withMounts = test.skipIf(!mayMount && 'this needs the right to mount')

  withMounts(
    `root renames into a closed volume, and another user reaches it after ${how}`,
    async () => {
      const top = temporaryDirectory('processes')
      chmodSync(top, 0o755)
      for (const closed of ['runs', 'volumes']) {
        mkdirSync(join(top, closed), 0o700)
        for (const name of ['own', 'other']) mkdirSync(join(top, closed, name), 0o755)
      }
      const cwd = join(top, 'runs/own')
      const record = join(top, 'run')
      const program = `wait == -1 or die; POSIX::setuid(0);
      rename "a", "${cwd}/b" and rename "b", "data/rows" or die;
      $SIG{TERM} = "IGNORE"; kill TERM => 0; ${change};
      print join " ", $>, map { s{.*/}{}r } <data/* ${cwd}/data/* ${top}/volumes/*>`
      const script = `ln -s ../../volumes/own data; touch a; exec perl -MPOSIX -e '${program}' 2>&1`
      const mounts = { reachable: [cwd, join(top, 'volumes/own')], unmountedBelow: top }
      const stdoutPath = `${record}.out`
      const { exited, pid } = await processes.spawn(
        shell(script, { cwd, record, stdoutPath, ...mounts }),
      )
      await exited
      assert.is(readFileSync(stdoutPath, 'utf8'), '65534 rows rows own')
      await until(() => !system.groupAlive(pid), { what: 'the end of the helper' })
    },
  )
}

test('arguments that no process can take are refused', async () => {
  const record = join(temporaryDirectory('processes'), 'run')
  const call = () => processes.spawn(command(root, 'echo', { args: ['a\0b'], record }))
  assert.is(await processRefusal(call), 'SPAWN_FAILED')
})

for (const [kind, subject] of Object.entries(kinds))
  test(`the kernel kills a command before its starter when memory runs out, ${kind}`, async () => {
    const record = join(temporaryDirectory('processes'), 'run')
    const stdoutPath = `${record}.out`
    const script = 'cat /proc/self/oom_score_adj /proc/$PPID/oom_score_adj'
    await (await subject.spawn(shell(script, { record, stdoutPath }))).exited
    assert.is(readFileSync(stdoutPath, 'utf8'), `1000\n${readFileSync('/proc/self/oom_score_adj')}`)
  })

test.run()
