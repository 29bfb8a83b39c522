import { stream, virtualClock } from '../../src/adapters/index.ts'
import { sleep } from '../../src/base/time.ts'
import { SchedulerCalls, type Send } from '../../src/cluster/scheduler-calls.ts'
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
        if ('get_scheduler' in document) return { get_scheduler: {} }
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

/** Sends changes in a row. `answerMs` says how long an attempt that is sent at some time would take. */
async function slowly(
  changes: ReadonlyArray<string | { readonly type: string }>,
  answerMs: (nowMs: number) => number,
  progress: (nowMs: number) => number | undefined = () => undefined,
) {
  const clock = virtualClock()
  const calls = new SchedulerCalls(clock, stream(1, 'ids'), 6000)
  const beginMs = clock.monotonic()
  const nowMs = () => clock.monotonic() - beginMs
  let attempts = 0
  const send: Send = async (document, timeoutMs = 0) => {
    if ('get_scheduler' in document) return { get_scheduler: { progress: progress(nowMs()) } }
    attempts++
    const neededMs = answerMs(nowMs())
    await sleep(clock, Math.min(neededMs, timeoutMs))
    if (neededMs > timeoutMs) throw Object.assign(new Error('no answer'), { code: 'TIMEOUT' })
    return {}
  }
  const sendAll = async () => {
    for (const each of changes)
      await calls.send(typeof each === 'string' ? { type: each } : each, send)
    return 'answered'
  }
  const ended = sendAll()
    .catch(({ code }) => code)
    .then((outcome) => ({ outcome, attempts, seconds: Math.floor(nowMs() / 1000) }))
  await clock.advance(600_000)
  return ended
}

test('a change may take minutes while the scheduler is storing it', async () => {
  const untilStored = (nowMs: number) => Math.max(0, 300_000 - nowMs)
  for (const type of ['STOP_RUN', 'SEND_FILE']) {
    const { outcome, seconds } = await slowly([type], untilStored, (nowMs) => nowMs)
    assert.equal([outcome, seconds], ['answered', 300])
  }
})

test('a change that must not take effect twice is not repeated once its id may be forgotten', async () => {
  const never = () => Number.POSITIVE_INFINITY
  const { outcome, seconds } = await slowly(['START_JOB'], never, (nowMs) => nowMs)
  assert.is(outcome, 'TIMEOUT')
  assert.ok(seconds > 240 && seconds < 300, `after ${seconds} s`)
})

test('a change times out 30 s after its last progress', async () => {
  const never = () => Number.POSITIVE_INFINITY
  const { outcome, seconds } = await slowly(['STOP_RUN'], never, (ms) => Math.min(ms, 100_000))
  assert.is(outcome, 'TIMEOUT')
  assert.ok(seconds >= 130 && seconds <= 137, `after ${seconds} s`)
})

test('on a slow network, only the first chunk of a file is repeated', async () => {
  const { outcome, attempts } = await slowly(Array(10).fill('SEND_FILE'), () => 10_000)
  assert.equal([outcome, attempts], ['answered', 12])
})

test('documents get more time on each repeat, and thousands of them at once', async () => {
  const slow = await slowly(['APPLY_WORK'], () => 10_000)
  assert.equal([slow.outcome, slow.attempts], ['answered', 3])
  const job = Object.fromEntries(Array.from({ length: 10_000 }, (_, index) => [`j${index}`, {}]))
  const large = await slowly([{ type: 'APPLY_WORK', apply_work: { work: { job } } }], () => 20_000)
  assert.equal([large.outcome, large.attempts], ['answered', 1])
  const never = await slowly(['APPLY_WORK'], () => Number.POSITIVE_INFINITY)
  assert.equal([never.outcome, never.seconds], ['TIMEOUT', 33])
})

test.run()
