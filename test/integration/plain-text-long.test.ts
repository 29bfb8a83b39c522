/** Text from users stays text on a terminal, whichever command shows it. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { createColors } from 'picocolors'
import { parse as parseToml } from 'smol-toml'
import { run } from '../../src/cli/command-line.ts'
import { allCommands, buildProgram } from '../../src/cli/program.ts'
import { type Connected, connectScheduler, Room } from '../../src/framework/index.ts'
import type { Terminal } from '../../src/terminal/terminal.ts'
import { userEnvironment } from '../support/cluster.ts'
import { RunningUp } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('text from users on a terminal')
const slow = { timeoutMs: 240_000 }

/** Clears the screen, sets the title and a colour, and rewrites or reorders its line. */
const hostile = 'odd\u001b[2J\u001b]0;title\u0007\u001b[35m\u009b2J\r\b\u007f\u202e\u2066end'
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it looks for
const ownColours = /\u001b\[(?:1|2|22|3[1236]|39)m/g
const controls = /[^\P{Cc}\n\t]|[\u202a-\u202e\u2066-\u2069]/u

const file = join(temporaryDirectory('plain-text'), 'work.json')
let up: RunningUp
let framework: Connected

function colourTerminal(written: Buffer[]): Terminal {
  const write = (text: string | Uint8Array) => void written.push(Buffer.from(text))
  return {
    out: write,
    err: write,
    note: (line) => write(`${line}\n`),
    live: true,
    onClosed: () => {},
    columns: () => 200,
    color: createColors(true),
    env: { ...userEnvironment(), MESETA_NATS_URL: up.file.nats },
  }
}

/** All that a command writes to a terminal with colours. */
async function shown(...args: string[]): Promise<string> {
  const written: Buffer[] = []
  await run(args, colourTerminal(written))
  return Buffer.concat(written).toString()
}

function writeDocuments(text: string): void {
  const task = { env: { WORDS: text }, files: { notes: { content: `${text}\nmore\n` } } }
  const service = { odd: { ...task, command: `exec sleep 600 # ${text}` } }
  const job = { odd: { ...task, command: 'true', retries: 0, fetch: `/missing/${text}` } }
  writeFileSync(file, JSON.stringify({ service, job }))
}

function startFramework(): Promise<Connected> {
  let isLaunched = false
  return connectScheduler({
    servers: [up.file.nats],
    framework: { id: { value: 'odd' }, name: `${hostile}\nforged row`, user: 'root' },
    reuseId: true,
    callbacks: {
      offers([offer, ...others], driver) {
        driver.decline(others)
        if (offer === undefined) return
        if (isLaunched) return driver.decline([offer])
        isLaunched = true
        const variables = [{ name: 'WORDS', value: hostile }]
        const task = {
          name: hostile,
          task_id: { value: 'odd' },
          agent_id: offer.agent_id,
          resources: new Room(offer).take({ cpus: 0.1, mem: 32 }),
          command: { value: 'echo "$WORDS" | tee "$WORDS"; sleep 600', environment: { variables } },
          labels: { labels: [{ key: hostile, value: hostile }] },
        }
        driver.launch([offer], [task])
      },
    },
  })
}

test.before(async () => {
  up = await new RunningUp(['--agents', '1']).ready()
  framework = await startFramework()
  writeDocuments(hostile)
  // The scheduler starts after the cluster is ready.
  await until(async () => (await up.run('job', 'ls')).code === 0, slow)
  assert.not.match(await shown('apply', file), 'error:')
  await shown('job', 'run', '--wait', 'odd')
  await shown('store', 'set', 'odd', hostile)
  await shown('reservation', 'create', 'agent-1', 'disk:9', '--role', 'odd', '--principal', hostile)
  await until(async () => (await shown('task', 'logs', 'odd')).includes('end'), slow)
  writeDocuments(`${hostile} changed`)
}, slow)

test.after(async () => {
  await framework.close()
  up.child.kill('SIGINT')
  await up.ended
})

/** The commands that only show something, by their last word. */
const readers = /^(?:ls|info|tasks|runs|history|export|routes|storage|status|queue|top|get|why)$/

function* linesOf(command: Command, path: readonly string[]): Iterable<string[]> {
  // `bench tasks` is no listing.
  if (command.name() === 'bench') return
  for (const each of command.commands) yield* linesOf(each, [...path, each.name()])
  if (command.commands.length > 0 || !readers.test(command.name())) return
  const has = (flag: string) => command.options.some(({ long }) => long === flag)
  const operands = command.registeredArguments.some(({ required }) => required) ? ['odd'] : []
  const line = [...path, ...operands, ...['--all', '--once'].filter(has)]
  if (!has('--output')) yield line
  else for (const format of ['table', 'wide', 'json', 'name']) yield [...line, '-o', format]
}

test('no listing, page or error has a control character of a user', slow, async () => {
  const program = buildProgram({ terminal: colourTerminal([]), exit() {} }, await allCommands())
  const lines = [
    ...linesOf(program, []),
    ['plan', file],
    ['task', 'files', 'odd'],
    ['node', 'log', 'master-1'],
    ['service', 'info', hostile],
    [hostile],
  ]
  const showing = new Set<string>()
  for (const line of lines) {
    const text = await shown(...line)
    assert.not.match(text.replace(ownColours, ''), controls, line.join(' '))
    if (text.includes('odd\\u001b[2J')) showing.add(line.slice(0, 2).join(' '))
  }
  for (const name of ['framework ls', 'task ls', 'task info', 'job info', 'reservation ls'])
    assert.ok(showing.has(name), `${name} shows the text, as do ${[...showing]}`)
})

test('a table keeps its colours and its columns, with one line for each row', slow, async () => {
  const text = await shown('framework', 'ls')
  assert.match(text, '\u001b[2m')
  const [head = '', ...rows] = text.replace(ownColours, '').trimEnd().split('\n')
  assert.not.ok(rows.some((row) => row.startsWith('forged')))
  const afterName = head.indexOf('STATE')
  for (const row of rows) assert.match(row.slice(afterName - 1), /^ [a-z]/, text)
})

test('JSON and exported documents still have the very same text', slow, async () => {
  assert.is(JSON.parse(await shown('task', 'info', 'odd', '-o', 'json')).name, hostile)
  const script = 'echo \u202e\necho two\n'
  writeFileSync(file, JSON.stringify({ job: { two: { command: script, env: { A: hostile } } } }))
  await shown('apply', file)
  const { job } = parseToml(await shown('job', 'export', 'two'))
  assert.equal(JSON.parse(JSON.stringify(job)), {
    two: { command: script, env: { A: hostile }, user: 'meseta-task' },
  })
})

test('the output of a task passes unchanged', slow, async () => {
  assert.is(await shown('task', 'logs', 'odd'), `${hostile}\n`)
  const [other = ''] = (await shown('task', 'ls', '-o', 'name')).match(/^odd-0.*/m) ?? []
  assert.match(await shown('task', 'logs', 'odd', other), `| \u001b[22m${hostile}\n`)
})

test.run()
