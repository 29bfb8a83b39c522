import { Contents } from '../../../actors/gateway/mirror/contents.ts'
import { Mirror } from '../../../actors/gateway/mirror/index.ts'
import { History } from '../../../actors/gateway/ui/history.ts'
import { ViewCache } from '../../../actors/gateway/ui/view-cache.ts'
import { subjects } from '../../../protocol/subjects.ts'
import { SchedulerCalls } from '../../../src/cluster/scheduler-calls.ts'
import { world } from '../../../src/testing/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('outdated web pages')

test('a page that keeps its last content says since when, until the cluster answers again', async () => {
  const w = world()
  const { clock, random } = w.ports('gateway')
  const mirror = new Mirror()
  mirror.show(new Contents(), true)
  let isCut = false
  const call = async () =>
    isCut ? new Promise(() => {}) : { get_jobs: { jobs: [] }, get_services: { services: [] } }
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
  const madeAt = clock.now()
  assert.equal(await after(0), ['jobs', undefined])
  isCut = true
  assert.equal(await after(1000), ['jobs', undefined])
  assert.equal(await after(1000), ['jobs', madeAt])
  isCut = false
  assert.equal(await after(5000), ['jobs', undefined])
  await w.stop()
})

test.run()
