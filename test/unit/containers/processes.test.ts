import { processesOf } from '../../../actors/containers/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the processes of a container without control groups')

const launcher = { pid: 10, parent: 1, start: 100, namespace: 'agent' }
const first = { pid: 50, parent: 10, start: 500, namespace: 'task' }

/** The ids of those that count toward `first`. Each leads a session, unless it names one. */
async function counted(all) {
  const at = (path) => all.find(({ pid }) => path.startsWith(`/proc/${pid}/`))
  const stat = ({ pid, parent, session = pid, start }) =>
    `${pid} (a b) S ${parent} ${pid} ${session} ${'0 '.repeat(15)}${start} 0`
  const disk = {
    list: async () => all.map(({ pid }) => String(pid)),
    readlink: async (path) => at(path)?.namespace ?? 'agent',
    readFile: async (path) => Buffer.from(path.endsWith('/stat') ? stat(at(path)) : ''),
  }
  const ports = { disk, clock: { monotonic: () => 0 } }
  return (await processesOf([{ pid: 50, startTime: '500' }], ports)).map(({ pid }) => pid)
}

test('its descendants, its session and the daemons in its namespace count', async () => {
  const child = { pid: 51, parent: 50, start: 500, namespace: 'inner' }
  const orphan = { pid: 52, parent: 1, session: 50, start: 501, namespace: 'inner' }
  const daemon = { pid: 53, parent: 1, start: 502, namespace: 'task' }
  const neighbor = { pid: 54, parent: 10, start: 503, namespace: 'other' }
  assert.equal(await counted([launcher, first, child, orphan, daemon, neighbor]), [50, 51, 52, 53])
})

test('what is left of an earlier namespace with the same number does not count', async () => {
  const zombie = { pid: 20, parent: 1, start: 200, namespace: 'task' }
  assert.equal(await counted([launcher, zombie, first]), [50])
})

test('tasks that share the namespace of an earlier agent do not count toward each other', async () => {
  const neighbor = { pid: 54, parent: 10, start: 503 }
  const all = [launcher, first, neighbor].map((each) => ({ ...each, namespace: 'earlier' }))
  assert.equal(await counted(all), [50])
})

test.run()
