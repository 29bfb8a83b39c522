/** Services that were stored in format 2, in the middle of an update. */
import { readFileSync } from 'node:fs'
import { migrateService } from '../../../actors/scheduler/migration/records.ts'
import { availableCount } from '../../../actors/scheduler/services/service.ts'
import { applyDocument, cancelUpdate } from '../../../actors/scheduler/services/updates/updates.ts'
import { documentOf, revertTarget } from '../../../actors/scheduler/services/updates/versions.ts'
import { ServiceWorkload } from '../../../actors/scheduler/services/workload.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('services stored by 0.2.0')

const stored = readFileSync(
  new URL('../../data/release-0.2.0/services.json', import.meta.url),
  'utf8',
)
const context = {
  awaitedBy: () => [],
  fitsNowhere: () => false,
  subscribedMs: () => 0,
  followHosts: () => false,
  awaitsSilentAgents: () => false,
  followDemand: () => {},
  onRestored() {},
  save() {},
}

function open(name: string) {
  const { now_ms, records } = JSON.parse(stored)
  const workload = new ServiceWorkload(
    migrateService(records[`service/${name}`], { user: 'root' }),
    context,
  )
  let nowMs = now_ms
  /** One second, in which launches and kills take effect. Returns them. */
  const step = () => {
    while (workload.settle(nowMs));
    const { groups, kills } = workload.decide({ nowMs, leaving: new Set() })
    const { pending, members } = groups[0]
    for (const task of kills) workload.ended(task, { state: 'TASK_KILLED' }, nowMs)
    for (const { index, version } of pending) {
      const times = { launched_ms: nowMs, running_ms: nowMs }
      members.push({
        index,
        version,
        task_id: `${nowMs}`,
        state: 'running',
        healthy: true,
        ...times,
      })
    }
    nowMs += 1000
    const text = (sign: string) => (task) => `${sign}${task.index}:${task.version}`
    return [...kills.map(text('-')), ...pending.map(text('+'))]
  }
  /** All launches and kills until the update ends, and the fewest instances that were available. */
  const finish = () => {
    const changes: string[] = []
    let fewest = availableCount(workload.document, nowMs)
    for (let seconds = 0; seconds < 200; seconds++) {
      changes.push(...step())
      fewest = Math.min(fewest, availableCount(workload.document, nowMs))
    }
    assert.is(workload.document.update, undefined)
    return [changes.join(' '), fewest]
  }
  return { service: workload.document, nowMs, step, finish }
}

test('a rolling update goes on where it was', () => {
  const { service, finish } = open('web')
  assert.equal(finish(), ['-1:1 +2:2 -2:1', 3])
  assert.is(revertTarget(service)?.number, 1)
})

test('it can be reverted, and keeps the fields that its versions lack', () => {
  const { service, nowMs, finish } = open('web')
  const { route, update } = documentOf(service)
  cancelUpdate(service, nowMs)
  assert.equal(finish(), ['-1:2 +0:1 -0:2', 3])
  assert.equal([documentOf(service).route, documentOf(service).update], [route, update])
  assert.match(documentOf(service).command, 'echo 1')
})

test('an update with storage waits for the member that is starting, and keeps the volumes', () => {
  const { service, finish } = open('db')
  const homes = structuredClone(service.homes)
  assert.equal([finish(), service.homes], [['-2:1 +2:2', 2], homes])
})

test('it also waits if all members fail their checks meanwhile', () => {
  const { service, step } = open('db')
  for (const task of service.members) task.healthy = false
  assert.equal(step(), [])
})

test('their documents are unchanged, and a version that failed stays failed', () => {
  for (const name of ['web', 'db', 'reverted']) {
    const { service, nowMs } = open(name)
    assert.is(applyDocument(name, documentOf(service), service, nowMs).change, 'none')
  }
  assert.equal(
    open('reverted').service.versions.map(({ outcome }) => outcome.state),
    ['worked', 'failed'],
  )
})

test('a failure that was stored as a text gets its cause', () => {
  const service = JSON.parse(stored).records['service/db']
  const lost = 'the directory of the volume db-0 is missing: /volumes/db-0'
  service.failures = { 0: { version: 1, count: 1, until_ms: 0, reason: lost } }
  service.failed_tasks = [
    { reason: lost },
    { reason: 'its health check failed (GET /)' },
    { reason: 'the sidecar db.proxy ended: Command was killed because it was unhealthy' },
    { reason: 'Command exited with status 1' },
  ]
  const { failures, failed_tasks } = migrateService(service, { user: 'root' })
  assert.is(failures[0].missing_volume, 'db-0')
  assert.equal(
    failed_tasks.map(({ reason: _, ...cause }) => cause),
    [
      { missing_volume: 'db-0' },
      { unhealthy: true },
      { unhealthy: true, failed_part: 'proxy' },
      {},
    ],
  )
})

test.run()
