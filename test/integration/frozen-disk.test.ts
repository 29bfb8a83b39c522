/** What a node writes in its turns, a crash note and a log, outlasts its process and waits for no disk. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { openCrashNote } from '../../src/adapters/system/crash-note.ts'
import { loopDisk } from '../support/loop-disk.ts'
import { linuxProblem, programProblem, rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('a disk that hangs')
const onLinux = test.skipIf(linuxProblem())
const withDisk = test.skipIf(rootProblem() ?? programProblem('fsfreeze', 'mkfs.ext4'))

const adapter = (name: string): URL =>
  new URL(`../../src/adapters/system/${name}.ts`, import.meta.url)

/** Runs each text that it gets as code, and answers when that has returned. */
const program = `
import { openCrashNote } from '${adapter('crash-note')}'
import { pinoLog } from '${adapter('pino-log')}'
const [path, memory] = process.argv.slice(1)
const note = openCrashNote(path, memory || null)
const log = pinoLog({ outlastsDisk: true })
const die = () => process.kill(process.pid, 'SIGKILL')
const say = (count, length = 0) => {
  for (let line = 0; line < count; line++) log.write('info', String(line).padEnd(length))
}
process.on('message', (code) => process.send(eval(code) ?? null))
process.send((await note.previous) ?? null)`

/** A node with its note and its log in a folder. */
async function start(folder: string, memory: string | null, logPath = join(folder, 'log')) {
  const log = openSync(logPath, 'a+')
  const args = ['--input-type=module', '-e', program, join(folder, 'note'), memory ?? '']
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', log, 'ipc'] })
  closeSync(log)
  const ended = once(child, 'exit')
  const answer = async () => (await Promise.race([once(child, 'message'), ended]))[0]
  const previous = await answer()
  const run = (code: string) => {
    child.send(code)
    return answer()
  }
  return { previous, run, [Symbol.dispose]: () => void child.kill('SIGKILL') }
}

/** The messages of the whole lines of a log. */
function messagesIn(path: string): string[] {
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1)
  return lines.map((line) => JSON.parse(line).msg.trim())
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, n) => String(n))

const places = {
  'in memory': () => temporaryDirectory('memory'),
  'on the disk, as in a container': () => null,
}

for (const [where, memoryOf] of Object.entries(places)) {
  onLinux(`a note ${where} names the code that ends its process, and no other`, async () => {
    const folder = temporaryDirectory()
    const memory = memoryOf()
    using first = await start(folder, memory)
    await first.run(`note.during('a long and harmless turn', () => {}); note.during('fatal', die)`)
    using second = await start(folder, memory)
    assert.equal(second.previous, { text: 'fatal', hasHung: false })
    await second.run(`note.during('harmless', () => {}); die()`)
    using third = await start(folder, memory)
    assert.is(third.previous, null)
    await third.run('note.close(); process.exit()')
    assert.equal(readdirSync(folder), ['log'])
    if (memory !== null) assert.equal(readdirSync(memory), [])
  })

  withDisk(`turns with a note ${where} and a log go on while the disk is frozen`, async () => {
    await using disk = await loopDisk('64M')
    const memory = memoryOf()
    using node = await start(disk.path, memory)
    await disk.freeze()
    await node.run(`for (let turn = 0; turn < 1000; turn++) note.during('turn ' + turn, () => {})`)
    await node.run('say(2000, 500)')
    await disk.thaw()
    const messages = () => messagesIn(join(disk.path, 'log'))
    await until(() => messages().length >= 2000, { what: 'the lines that have waited' })
    assert.equal(messages(), numbers(2000))
    await node.run(`note.during('fatal', die)`)
    using next = await start(disk.path, memory)
    assert.is(next.previous.text, 'fatal')
  })
}

onLinux('a note that a process has left on the disk is found by one that has memory', async () => {
  const path = join(temporaryDirectory(), 'note')
  writeFileSync(path, 'endless\nrest of a longer line\n')
  writeFileSync(`${path}.hung`, '')
  const note = openCrashNote(path, temporaryDirectory('memory'))
  assert.equal(await note.previous, { text: 'endless', hasHung: true })
  note.close()
})

onLinux('the note of a node that never returns leaves the memory after a day', async () => {
  const memory = temporaryDirectory('memory')
  using killed = await start(temporaryDirectory(), memory)
  await killed.run('die()')
  const [left = ''] = readdirSync(memory)
  utimesSync(join(memory, left, 'running'), 0, 0)
  using _other = await start(temporaryDirectory(), memory)
  assert.not.ok(readdirSync(memory).includes(left))
})

onLinux('the last lines before a kill reach the file of the log', async () => {
  const folder = temporaryDirectory()
  using node = await start(folder, null)
  await node.run('say(50); die()')
  await until(() => messagesIn(join(folder, 'log')).length === 50, { what: 'all lines' })
})

onLinux('a log whose pipe nobody reads drops lines in the end, and says how many', async () => {
  const folder = temporaryDirectory()
  const pipe = join(folder, 'pipe')
  const copy = join(folder, 'copy')
  execFileSync('mkfifo', [pipe])
  using node = await start(folder, null, pipe)
  await node.run('say(100, 100_000)')
  writeFileSync(copy, '')
  using _reader = spawn('/bin/sh', ['-c', 'exec cat "$0" > "$1"', pipe, copy], { stdio: 'ignore' })
  const dropped = await until(() => /^dropped (\d+) lines/.exec(messagesIn(copy).at(-1) ?? ''), {
    what: 'the notice',
  })
  assert.equal(messagesIn(copy).slice(0, -1), numbers(100 - Number(dropped[1])))
})

test.run()
