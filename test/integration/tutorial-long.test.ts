/** Follows docs/start/tutorial.md: saves its files, runs its commands, and compares their output. */
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { userEnvironment } from '../support/cluster.ts'
import { copiedExamples } from '../support/examples.ts'
import { RunningUp } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the tutorial')
const root = resolve(import.meta.dirname, '..', '..')
const command = join(root, 'dist', 'src', 'cli', 'main.js')
const page = readFileSync(join(root, 'docs', 'start', 'tutorial.md'), 'utf8')
const [first, ...blocks] = [...page.matchAll(/(?:`([\w.]+)`:\n\n)?^```(\w+)\n(.*?)^```/gms)].map(
  ([, file, language, text = '']) => ({ file, language, text }),
)
/** A project in which `meseta` can be imported. */
const directory = copiedExamples()
let up: RunningUp

test.before(async () => {
  // The arguments of `npm start`, but on a free port.
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  assert.is(first?.text, 'npm start\n')
  up = await new RunningUp(scripts.start.split(' up ')[1].split(' ')).ready()
  await up.says(/Press Ctrl-C/)
})
test.after(async () => {
  up.child.kill('SIGINT')
  await up.ended
})

/** Runs commands in a shell, with a function in place of the page's alias. */
function shell(commands: string): Promise<{ code: unknown; output: string }> {
  const script = `exec 2>&1; meseta() { '${process.execPath}' '${command}' "$@"; }\n${commands}`
  const env = userEnvironment()
  return new Promise((done) => {
    execFile('sh', ['-ec', script], { cwd: directory, env }, (error, output) =>
      done({ code: error === null ? 0 : error.code, output }),
    )
  })
}

/** The lines without what differs between runs: agents, ports, ages, ids and Python's path. */
function stableLines(text: string): string[] {
  return text
    .replaceAll(/agent-\d|http:\d+|\b(?:\d+[ms])+\b|-[0-9a-f]{8}\b|^\S*python[\d.]*:/gm, '*')
    .split('\n')
    .map((line) => line.trim().replaceAll(/ +/g, ' '))
    .filter((line) => line !== '' && line !== '...')
}

test('every command works, and prints what the page shows', { timeoutMs: 400_000 }, async () => {
  assert.ok(blocks.length > 15, 'the page has its steps')
  let output = ''
  for (const { file, language, text } of blocks) {
    if (language === 'sh') {
      const ended = await shell(text)
      output = ended.output
      assert.is(ended.code, text.includes('# exits with 1') ? 1 : 0, `${text}\n${output}`)
    } else if (language === 'text') {
      for (const line of stableLines(text)) {
        assert.ok(stableLines(output).includes(line), `"${line}" is missing from:\n${output}`)
      }
    } else {
      assert.ok(file, `the page names no file for:\n${text}`)
      writeFileSync(join(directory, file), text)
    }
  }
})

test.run()
