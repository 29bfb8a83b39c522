/** Follows docs/start/actors-tutorial.md on test hosts: saves its files, runs its commands, and compares their output. */
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { copiedExamples } from './examples.ts'
import type { Host } from './hosts/index.ts'
import { assert } from './suite.ts'
import { until } from './wait.ts'

const root = resolve(import.meta.dirname, '..', '..')
const page = readFileSync(join(root, 'docs', 'start', 'actors-tutorial.md'), 'utf8')
const blocks = [...page.matchAll(/(?:`([\w.]+)`:\n\n)?^```(\w+)\n(.*?)^```/gms)].map(
  ([, file, language, text = '']) => ({ file, language, text }),
)
const patiently = { timeoutMs: 180_000, intervalMs: 2000 }

/** Makes a cluster of three hosts, as the page does. */
export async function makeTutorialCluster(hosts: readonly Host[]): Promise<void> {
  const [init = '', ...joins] = blocks.find(isSetUp)?.text.trim().split('\n') ?? []
  const [first, ...others] = hosts as [Host, ...Host[]]
  const printed = await first.run(init)
  const [token = ''] = /(?<=meseta join )\S+/.exec(printed) ?? []
  for (const [index, line] of joins.entries())
    await others[index]?.run(line.replace('SERVER-TOKEN', token).replace('10.0.0.1', first.address))
}

/** All other steps, on a cluster of three hosts that run tasks. */
export async function followActorsTutorial([host]: readonly Host[]): Promise<void> {
  assert.ok(host !== undefined && blocks.length > 15, 'the page has its steps')
  const project = copiedExamples()
  for (const [index, block] of blocks.entries()) {
    const { file, language, text } = block
    if (language === 'text' || isSetUp(block)) continue
    if (language !== 'sh') {
      assert.ok(file, `the page names no file for:\n${text}`)
      assert.is(text, readFileSync(join(root, 'examples', 'lock', file), 'utf8'))
      writeFileSync(join(project, file), text)
      await host.write(`/root/lock/${file}`, text)
      continue
    }
    const next = blocks[index + 1]
    const step = async () => {
      const output = text.startsWith('node ')
        ? await inProject(project, text)
        : await host.run(`set -e; exec 2>&1; cd /root/lock\n${text}`)
      assertShows(output, next?.language === 'text' ? next.text : '')
      return true
    }
    // A reader is slower than the nodes, and would repeat these.
    if (/^meseta (entity ask|entity get|service ls)/.test(text))
      await until(step, { what: text, ...patiently })
    else await step()
  }
}

function isSetUp({ text }: { readonly text: string }): boolean {
  return text.startsWith('meseta init')
}

async function inProject(cwd: string, commands: string): Promise<string> {
  const env = { PATH: dirname(process.execPath) }
  return (await promisify(execFile)('/bin/sh', ['-ec', commands], { cwd, env })).stdout
}

/** Each line of the page begins a line of the output, however their columns are aligned. */
function assertShows(output: string, shown: string): void {
  const linesOf = (text: string) =>
    text.split('\n').map((line) => line.trim().replaceAll(/ +/g, ' '))
  for (const line of linesOf(shown.replaceAll('...', ''))) {
    const isThere = linesOf(output).some((each) => each.startsWith(line))
    assert.ok(isThere, `"${line}" is missing from:\n${output}`)
  }
}
