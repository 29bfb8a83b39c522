/** What a restored scheduler learns from the master. */
import { survey } from '../../../actors/scheduler/adoption/survey.ts'
import { RestoredVolumes } from '../../../actors/scheduler/adoption/volumes.ts'
import { decode, encode } from '../../../protocol/encoding/codec.ts'
import { ok } from '../../../protocol/result.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the survey after a restore')

function task(id: string, ...states: string[]) {
  const task_id = { value: id }
  const statuses = states.map((state) => ({ task_id, state }))
  const ids = { task_id, framework_id: { value: 'F' }, agent_id: { value: 'A' } }
  return { ...ids, state: states.at(-1), statuses }
}

test('an instance comes with the last statuses of its parts, which name their images', () => {
  const answers = {
    GET_TASKS: {
      get_tasks: {
        tasks: [
          task('db-0-0123abcd', 'TASK_RUNNING'),
          task('db-0-0123abcd.proxy', 'TASK_STARTING', 'TASK_RUNNING'),
        ],
        completed_tasks: [
          task('db-0-0123abcd.setup', 'TASK_RUNNING', 'TASK_FINISHED'),
          task('db-0-4567abcd', 'TASK_FAILED'),
          task('db-0-4567abcd.setup', 'TASK_FINISHED'),
        ],
      },
    },
  }
  const request = (_subject, call, _options, then) =>
    then(ok(encode(answers[decode(call).value.value.type])))
  const cluster = { registered: [{ agent_info: { id: { value: 'A' } } }], awaited: [] }
  const found = []
  const core = {
    cx: { cluster: 'meseta', request, monotonic: () => 0 },
    surveyor: { read: (_age, then) => then(ok(cluster)) },
    driver: { frameworkId: 'F' },
  }
  survey(core, ({ tasks }) => found.push(...tasks.values()))
  assert.equal(
    found.map(({ partStatuses }) => partStatuses.map((each) => [each.task_id.value, each.state])),
    [
      [
        ['db-0-0123abcd.setup', 'TASK_FINISHED'],
        ['db-0-0123abcd.proxy', 'TASK_RUNNING'],
      ],
    ],
  )
})

test('data is released only by a survey that was requested after a task first wanted it', () => {
  const template = { storage: { data: 10 } }
  const document = { name: 'db' }
  const workload = { record: 'service/db', document, templateToLaunch: () => template }
  const group = { name: 'db', template: () => template, pending: [{ index: 0 }], members: [] }
  const state = {
    cx: { monotonic: () => 2000 },
    records: { get() {}, put() {} },
    roles: { main: '*', storage: 'services' },
    workloads: new Map(),
    retainedVolumes: new Map(),
    transfers: new Map(),
  }
  const volumes = new RestoredVolumes(state, 0, { isAwaited: () => false, request() {} })
  const claimsAfter = (askedMs: number) => {
    volumes.take({ askedMs, agents: [], awaited: new Map() }, true)
    return volumes.claimsOn({ service: 'db', index: 0 }).map(({ by }) => by)
  }
  volumes.review(workload, { groups: [group] })
  assert.equal(claimsAfter(1000), ['survey'])
  assert.equal(claimsAfter(3000), [])
})

test.run()
