/** What the programs of `work/` have noted about their requests. Most of them write to a folder that all hosts share. */
import { soon } from '../guestbook/application.ts'
import type { Host } from '../support/hosts/index.ts'
import { assert } from '../support/suite.ts'

/** The lines of each file, by its path. */
type Records = Readonly<Record<string, readonly string[]>>

const shared = ['buyer', 'analyst', 'visits', 'ticks', 'in-javascript', 'in-python']
/** Each of the three nodes of `counters` has two. */
const counterFiles = 6

async function read(agents: readonly Host[]): Promise<Records> {
  const own = 'find /var/lib/meseta/agent/volumes -name acknowledged -o -name answered'
  const texts = await Promise.all([
    agents[0]!.run(`cd /srv/shared && grep -H '' ${shared.join(' ')}`),
    ...agents.map((agent) => agent.run(`${own} | xargs -r grep -H ''`)),
  ])
  const lines = [...texts.join('').matchAll(/^([^:]+):(.*)$/gm)]
  const byPath = Map.groupBy(lines, ([, path]) => path)
  return Object.fromEntries([...byPath].map(([path, all]) => [path, all.map(([, , line]) => line)]))
}

/** Waits until every program has noted something new. Resolves with all that they have noted. */
export async function progress(agents: readonly Host[]): Promise<Records> {
  const before = await soon('all records', async () => {
    const records = await read(agents)
    assert.is(Object.keys(records).length, shared.length + counterFiles)
    return records
  })
  return soon('every program to go on', async () => {
    const now = await read(agents)
    const stuck = Object.keys(before).filter((path) => now[path].length === before[path].length)
    if (stuck.length > 0) throw new Error(`nothing new in ${stuck.join(', ')}`)
    return now
  })
}

/** A count that was lost would be counted again, and a job that ran twice would note its time twice. */
export function checkNothingIsLost(records: Records): void {
  for (const [path, lines] of Object.entries(records)) {
    const numbers = lines.filter((line) => /^\d/.test(line))
    assert.equal(numbers, [...new Set(numbers)], `${path} has no number twice`)
  }
}

export function checkNoRequestHasFailed(records: Records): void {
  /** The manual tells a framework to launch such a task again, because it has not started. */
  const isLateLaunch = (line: string) => /^short\S+ TASK_(LOST|DROPPED) /.test(line)
  const isFine = (line: string) =>
    /^(ok$|\d|short\S+ TASK_FINISHED)/.test(line) || isLateLaunch(line)
  for (const [path, lines] of Object.entries(records))
    assert.equal(
      lines.filter((line) => !isFine(line)),
      [],
      `${path} has no failure`,
    )
}
