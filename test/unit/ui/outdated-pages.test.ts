import { Contents } from '../../../actors/gateway/mirror/contents.ts'
import { Mirror } from '../../../actors/gateway/mirror/index.ts'
import { History } from '../../../actors/gateway/ui/history.ts'
import { ViewCache } from '../../../actors/gateway/ui/view-cache.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { sleep } from '../../../src/base/time.ts'
import { SchedulerCalls } from '../../../src/cluster/scheduler-calls.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import { world } from '../../../src/testing/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('outdated web pages')

/** `after` opens the page of jobs after some time, and gives its kind and since when it is outdated. */
function jobsPage(delay: (clock: Clock) => Promise<unknown> | undefined) {
  const w = world()
  const { clock, random } = w.ports('gateway')
  const mirror = new Mirror()
  mirror.show(new Contents(), true)
  const call = async () => {
    await delay(clock)
    return { get_jobs: { jobs: [] }, get_services: { services: [] } }
  }
  const context = {
    subjects: subjects('meseta'),
    mirror,
    cluster: { call, clock, scheduler: new SchedulerCalls(clock, random, 0) },
    leader: () => ({ pid: 'master@master-1' }),
  }
  const cache = new ViewCache({ context, history: new History(), now: () => clock.now() }, clock)
  const after = async (ms: number) => {
    await w.advance(ms)
    const { frame, view } = await w.run(cache.make('/jobs'))
    return [JSON.parse(view).page, JSON.parse(frame).staleAt]
  }
  return { w, clock, after }
}

test('a page that keeps its last content says since when, until the cluster answers again', async () => {
  let isCut = false
  const { w, clock, after } = jobsPage(() => (isCut ? new Promise(() => {}) : undefined))
  const madeAt = clock.now()
  assert.equal(await after(0), ['jobs', undefined])
  isCut = true
  assert.equal(await after(1000), ['jobs', undefined])
  assert.equal(await after(1000), ['jobs', madeAt])
  isCut = false
  assert.equal(await after(5000), ['jobs', undefined])
  await w.stop()
})

test('a page appears even if every answer comes too late', async () => {
  const { w, after } = jobsPage((clock) => sleep(clock, 2500))
  assert.equal(await after(0), ['missing', undefined])
  assert.is((await after(1000))[0], 'jobs')
  await w.advance(5000)
  await w.stop()
})

test.run()
