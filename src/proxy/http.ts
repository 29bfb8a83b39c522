/**
 * Chooses the instance for an HTTP request, and another one if that fails. This is safe if nothing
 * has reached the first one. It is also safe if the method is (RFC 9110, 9.2.1), the request has no
 * body, and no part of a response has arrived.
 */
import { attemptRequest, type Exchange, type Failure, refuse } from './attempt.ts'
import { cookieIn } from './headers.ts'
import { RETRY_MS, RETRY_TIMEOUT_MS } from './service.ts'

/** Number of instances that may fail during one request. */
const BROKEN_MAX = 2

export function forward(exchange: Exchange): void {
  const { service, request, response } = exchange
  const { clock } = service
  const { sticky, service: name } = service.route
  const beganMs = clock.monotonic()
  const tried = new Set<string>()
  const cookieValue = sticky ? cookieIn(request, service.cookie) : undefined
  const version = service.versionFor(request.headers)
  let isFresh = false
  let isLate = false
  let invalid: string | undefined
  let broken = 0
  let last = 0
  const answered = (status: number) =>
    service.metrics.of(last).answered(status, (clock.monotonic() - beganMs) / 1000)
  const deny = (status: number, reason: string) => {
    answered(status)
    refuse(response, status, reason, clock)
  }
  const giveUp = () => {
    if (isLate) deny(504, `An instance of ${name} did not answer in time.`)
    else if (invalid) deny(502, `An instance of ${name} sent an invalid answer: ${invalid}.`)
    else deny(502, `An instance of ${name} broke off.`)
  }
  const attempt = (): void => {
    if (response.destroyed) return
    const target = service.choose({ tried, version, taskId: service.targetOf(cookieValue) })
    if (target === undefined) {
      tried.clear()
      if (isLate) giveUp()
      else if (clock.monotonic() < beganMs + RETRY_TIMEOUT_MS) clock.setTimeout(attempt, RETRY_MS)
      else deny(503, `No instance of ${name} can be reached.`)
      return
    }
    last = target.version
    const failed = (failure: Failure, mayRepeat: boolean, problem?: string): void => {
      invalid = problem
      if (problem) exchange.warn(`${target.task_id} of ${name} sent an invalid answer: ${problem}`)
      isLate = failure === 'silent'
      // The instance has closed an idle connection, which is no reason to choose another.
      if (failure === 'idle') isFresh = true
      else tried.add(target.task_id)
      // A request that crashes its instance must not crash all of them.
      if (failure === 'broken' || isLate) broken++
      if (mayRepeat && broken < BROKEN_MAX) attempt()
      else giveUp()
    }
    attemptRequest(exchange, { target, isFresh, failed, answered, deny })
  }
  exchange.batch.add(attempt)
}
