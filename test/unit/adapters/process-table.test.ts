/** Processes as systems without /proc tell of them: rows of the form that ps has on macOS. */
import { withDescendants } from '../../../src/adapters/processes/process-table.ts'
import { parsePs } from '../../../src/adapters/processes/ps.ts'
import { formatIdentity, parseGroup, parseIdentity } from '../../../src/runtime/process-record.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('table of processes')

const ps = `    1     0     1 Ss   Thu Dec 17 09:12:33 2026     /sbin/launchd
  812     1   812 S    Fri Dec 18 01:40:05 2026     sh -c sleep 60 HOME=/Users/eve MESOS_SANDBOX=/w/runs/c1 SHLVL=1
 4711   812   812 Z    Fri Dec  4 11:02:59 2026     (sleep)
`

test('ps reports state, parent, group and start of each process', () => {
  const all = parsePs(ps)
  assert.equal([...all.keys()], [1, 812, 4711])
  const { line, ...facts } = all.get(812)!
  assert.equal(facts, {
    state: 'S',
    parent: 1,
    processGroup: 812,
    startTime: 'Fri-Dec-18-01:40:05-2026',
  })
  assert.match(line, ' MESOS_SANDBOX=/w/runs/c1 ')
  assert.is(all.get(4711)?.state, 'Z')
})

test('a process listed by ps can be recorded and found again', () => {
  const { startTime } = parsePs(ps).get(4711)!
  assert.equal(parseIdentity(formatIdentity({ pid: 4711, startTime })), { pid: 4711, startTime })
})

test('a record may name the control group of its process', () => {
  const line = formatIdentity({ pid: 7, startTime: '99' })
  assert.is(parseGroup(line), undefined)
  const contained = line.replace('\n', ' cgroup=/sys/fs/cgroup/meseta/c1.9.1\n')
  assert.is(parseGroup(contained), '/sys/fs/cgroup/meseta/c1.9.1')
  assert.equal(parseIdentity(contained), { pid: 7, startTime: '99' })
})

test('descendants are found in any order of the list', () => {
  const parents = { 9: 7, 7: 5, 5: 1, 6: 1 }
  const all = new Map(Object.entries(parents).map(([pid, parent]) => [Number(pid), { parent }]))
  assert.equal([...withDescendants(all, new Set([5]))].sort(), [5, 7, 9])
})

test.run()
