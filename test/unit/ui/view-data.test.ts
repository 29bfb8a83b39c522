import { entryOf } from '../../../actors/gateway/entry-of.ts'
import { Contents } from '../../../actors/gateway/mirror/contents.ts'
import { TaskRow } from '../../../actors/gateway/mirror/tasks.ts'
import { History } from '../../../actors/gateway/ui/history.ts'
import { pageOfRows, pageSize } from '../../../actors/gateway/ui/pagination.ts'
import { search } from '../../../actors/gateway/ui/search.ts'
import { groupByReason } from '../../../actors/gateway/ui/views/offer-reasons.ts'
import { downsample } from '../../../actors/gateway/ui/views/overview.ts'
import { taskView } from '../../../actors/gateway/ui/views/tasks.ts'
import type { Workloads } from '../../../actors/gateway/ui/views/workloads.ts'
import { link, parseLocation } from '../../../src/ui/address.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('parts of the web pages')

test('a page of a list equals the same slice of the fully sorted list', async () => {
  const byValue = (left: number, right: number) => left - right
  await fc.assert(
    fc.property(fc.array(fc.nat(), { maxLength: 9000, size: 'max' }), fc.nat(300), (rows, from) => {
      const sorted = [...rows].sort(byValue).slice(from, from + pageSize)
      assert.equal(pageOfRows(rows, from, byValue), sorted)
    }),
    { numRuns: 50 },
  )
})

test('a link parses back into the names that it was made from', async () => {
  await fc.assert(
    fc.property(fc.string({ minLength: 1, unit: 'grapheme' }), (name) => {
      assert.equal(parseLocation(link('tasks', name)).path, ['tasks', name])
    }),
  )
  assert.equal(parseLocation('/tasks/%E0?tab=failed').path, ['tasks', '%E0'])
  assert.is(parseLocation('/tasks?q=a?b').query.get('q'), 'a?b')
})

test('agents with the same reason are counted together, the most frequent first', () => {
  const told = (host: string, reason: 'REFUSED' | 'HELD', seconds?: number) => ({
    agent_id: { value: host },
    hostname: host,
    role: 'eng',
    reason,
    message: `${reason} on ${host}`,
    ...(seconds !== undefined && { until: { nanoseconds: seconds * 1e9 } }),
  })
  const groups = groupByReason([
    told('a', 'HELD'),
    told('b', 'REFUSED', 9),
    told('c', 'REFUSED', 5),
  ])
  assert.equal(
    groups.map(({ reason, agents, host, until }) => [reason, agents, host, until]),
    [
      ['REFUSED', 2, 'b', 5000],
      ['HELD', 1, 'a', undefined],
    ],
  )
})

test('a chart has fewer points than samples, and ends with the latest', () => {
  assert.equal(downsample([1, 2, 3]), [1, 2, 3])
  const values = Array.from({ length: 721 }, (_, index) => index)
  const points = downsample(values)
  assert.ok(points.length <= 72)
  assert.is(points.at(-1), 715)
})

test('an entry of a map is created once', () => {
  const map = new Map<string, string[]>()
  entryOf(map, 'a', () => []).push('one')
  entryOf(map, 'a', () => []).push('two')
  assert.equal(map.get('a'), ['one', 'two'])
})

test('the page of a task in a group reads the sandbox of the task, not of its executor', () => {
  const task_id = { value: 'web' }
  const container_id = { value: 'c', parent: { value: 'p' } }
  const ids = {
    task_id,
    executor_id: task_id,
    framework_id: { value: 'f' },
    agent_id: { value: 'a' },
  }
  const state = 'TASK_RUNNING'
  const statuses = [{ task_id, state, container_status: { container_id } }]
  const tasks = [new TaskRow({ name: 'web', ...ids, state, statuses }, 'active')]
  const contents = {
    tasks,
    agents: new Map(),
    frameworks: new Map(),
    completedFrameworks: new Map(),
  }
  const view = taskView({
    path: ['tasks', 'f', 'web'],
    query: new URLSearchParams(),
    contents,
    history: new History(),
  })
  assert.is(view.sandbox, '/frameworks/f/executors/web/runs/latest/tasks/web')
})

test('the search says when it could not cover services and jobs', () => {
  const known = { contents: new Contents(), history: new History() }
  const links = (workloads?: Workloads) => search('web', known, workloads).map(({ link }) => link)
  const entities = '/entities?tab=search&q=web'
  assert.equal(links({ services: [], jobs: [] }), [entities])
  assert.equal(links(), ['/services?q=web', '/jobs?q=web', entities])
})

test.run()
