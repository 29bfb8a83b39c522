import { stream, virtualClock } from '../../src/adapters/index.ts'
import { SchedulerCalls } from '../../src/cluster/scheduler-calls.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('calls to the scheduler')

/** A scheduler whose answers are these, in their order. A text is the code of an error. */
function scheduler(...answers: ReadonlyArray<object | string>) {
  const clock = virtualClock()
  const calls = new SchedulerCalls(clock, stream(1, 'ids'), 6000)
  const ids: unknown[] = []
  const left = [...answers]
  const call = async (type: string) => {
    const outcome = calls
      .send({ type }, async (document) => {
        ids.push((document as { request_id?: string }).request_id)
        const answer = left.length > 1 ? left.shift() : left[0]
        if (typeof answer === 'string') throw Object.assign(new Error(answer), { code: answer })
        return answer as object
      })
      .catch(({ code }) => code)
    await clock.advance(60_000)
    return outcome
  }
  return { call, ids }
}

test('a change is repeated with its id until it is answered', async () => {
  const answer = { start_job: {} }
  const { call, ids } = scheduler(answer, 'TIMEOUT', 'NO_RESPONDERS', 'TIMEOUT', answer)
  await call('GET_JOBS')
  assert.equal(await call('START_JOB'), answer)
  assert.is(ids.length, 5)
  assert.is(ids[0], undefined)
  assert.is(new Set(ids.slice(1)).size, 1)
  await call('START_JOB')
  assert.is.not(ids[5], ids[4])
})

test('a call waits for a leading scheduler, but not for ever', async () => {
  assert.equal(await scheduler('NO_RESPONDERS', {}).call('START_JOB'), {})
  assert.is(await scheduler('NO_RESPONDERS').call('GET_JOBS'), 'NO_RESPONDERS')
})

test('a change that is never answered ends with the time-out, not with the last error', async () => {
  const { call } = scheduler('TIMEOUT', 'NO_RESPONDERS')
  assert.is(await call('START_JOB'), 'TIMEOUT')
})

test.run()
