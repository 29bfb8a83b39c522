import {
  type Estimate,
  estimate,
  scaledCount,
} from '../../../actors/scheduler/services/scaling/autoscale-policy.ts'
import { measure } from '../../../actors/scheduler/services/scaling/autoscaler.ts'
import type { Service } from '../../../actors/scheduler/services/service.ts'
import { applyDocument } from '../../../actors/scheduler/services/updates/updates.ts'
import { ServiceWorkload } from '../../../actors/scheduler/services/workload.ts'
import { service as field } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('scaling by load')

const scale = { min: 2, max: 10, target: { cpu: 50, mem: undefined } }
const usages = (count: number, cpu: number) => Array.from({ length: count }, () => ({ cpu }))

function serviceOf(given: object): Service {
  const read = field.read({ command: 'x', scale: { min: 2, max: 10, target: '50%' }, ...given })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  return applyDocument('s', read.value, undefined, 0).service
}

test('the count brings the use to its target, within its limits', () => {
  assert.is(estimate(scale, usages(4, 100)), 8)
  assert.is(estimate(scale, usages(4, 54)), 4)
  assert.is(estimate(scale, usages(4, 20)), 2)
  assert.is(estimate(scale, usages(4, 0)), 2)
  assert.is(estimate(scale, usages(9, 90)), 10)
  assert.is(estimate({ ...scale, target: { cpu: 50, mem: 80 } }, [{ cpu: 10, mem: 240 }]), 3)
})

test('more instances come at once, and they leave when less has been enough for five minutes', () => {
  const service = serviceOf({})
  const estimates: Estimate[] = []
  assert.is(service.count, 2)
  service.count = scaledCount(service, usages(2, 100), estimates, 0)
  assert.is(service.count, 4)
  for (let atMs = 15_000; atMs < 600_000; atMs += 15_000) {
    // A peak at 60 s counts for five minutes.
    const cpu = atMs === 60_000 ? 40 : 25
    const count = scaledCount(service, usages(4, cpu), estimates, atMs)
    assert.is(count, atMs <= 60_000 + 300_000 ? 4 : 2, `at ${atMs} ms`)
  }
})

test('services are not scaled during an update or without measurements', () => {
  const service = serviceOf({})
  assert.is(scaledCount(service, [], [], 0), 2)
  const update = { promoted: true, started_ms: 0, progress_ms: 0, available: 0 }
  assert.is(scaledCount({ ...service, update }, usages(2, 100), [], 0), 2)
  const estimates = [{ atMs: 0, count: 2 }]
  assert.is(scaledCount({ ...service, count: 6 }, usages(3, 10), estimates, 600_000), 6)
})

test('usage is relative to what a task requested, whether a service or a job runs it', () => {
  const task = { task_id: 'report-1' }
  // A job has a single template, and no versions.
  const workload = { document: { runs: [] }, templateOf: () => ({ cpus: 2, mem: 100 }) }
  const tasks = new Map([['report-1', { workload, task }]])
  const container = {
    executor_id: { value: 'report-1' },
    resource_statistics: {
      timestamp: 20,
      cpus_user_time_secs: 15,
      mem_rss_bytes: 50 * 2 ** 20,
    },
  }
  const usages = new Map()
  measure({ tasks }, container, new Map([['report-1', { used: 5, at: 10 }]]), new Map(), usages)
  assert.equal([...usages], [['report-1', { cpu: 50, mem: 50 }]])
})

test('an instance is measured only for the time after it has become available', () => {
  const task = { task_id: 'web-0', was_available: false }
  const workload = Object.create(ServiceWorkload.prototype)
  workload.templateOf = () => ({ cpus: 1, mem: 100 })
  const tasks = new Map([['web-0', { workload, task }]])
  const readings = new Map()
  const cpuAt = (timestamp: number, cpus_user_time_secs: number) => {
    const usages = new Map()
    const resource_statistics = { timestamp, cpus_user_time_secs }
    const container = { executor_id: { value: 'web-0' }, resource_statistics }
    measure({ tasks }, container, new Map(readings), readings, usages)
    return usages.get('web-0')?.cpu
  }
  assert.equal([cpuAt(10, 20), cpuAt(20, 40)], [undefined, undefined])
  task.was_available = true
  assert.equal([cpuAt(30, 50), cpuAt(40, 51)], [undefined, 10])
})

test.run()
