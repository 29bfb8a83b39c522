/** Services and routes that are down for a reason of the cluster's. A program that fails is its owner's matter. */
import type { ServiceState } from '../../protocol/work/index.ts'
import type { ReasonCode } from '../../protocol/work/reasons.ts'
import { lastBackups, noBackupNotices, restoreProblems } from './backups.ts'
import type { Facts } from './facts.ts'
import type { Picture } from './picture.ts'
import { listed, type Problem, problem } from './problems.ts'
import { quorumNotices } from './quorums.ts'
import { replacedNotices } from './replaced-data.ts'
import { reportedProblems } from './reported.ts'
import { lacksInstances } from './service-state.ts'
import { stepsOnAny } from './steps.ts'
import { orphanNotices, unusedNotices } from './unused-volumes.ts'
import { tellOperator } from './verdict.ts'

/** The scheduler's own messages contain advice that not every login may follow. */
const causes: Readonly<Partial<Record<ReasonCode, string>>> = {
  DATA_UNREACHABLE: 'the host with its data is down, gone or out of service',
  DATA_LOST: 'its data is lost',
  DATA_IN_DOUBT: 'its data may be newer than the restored backup',
  AWAITS_DOCUMENT: 'it has changed after the restored backup, and waits for its current document',
  AWAITS_SECRET_KEY: 'the key to its secrets is missing',
  AWAITS_LOGIN: 'it cannot get its login',
}

export function* serviceProblems(picture: Picture, facts: Facts): Generator<Problem> {
  const { services = [], without_proxy = [], verdict } = facts
  const down = services
    .filter((each) => each.available === 0 && lacksInstances(each))
    .flatMap(({ name, reasons = [] }) => {
      const { code, host } = reasons.find(({ code }) => code in causes) ?? {}
      return code ? { name, why: `${causes[code]}${host ? ` (${host})` : ''}` } : []
    })
  const unserved = services.flatMap(({ name, reasons = [] }) => {
    const { message } = reasons.find(({ code }) => code === 'PORT_UNSERVED') ?? {}
    return message ? { name, why: `it ${message}` } : []
  })
  yield* about('service-down', down, 'is down', 'are down')
  yield* about('route-down', unserved, 'has a route that is down', 'have routes that are down')
  for (const each of [...outdatedProblems(services), ...services.flatMap(restoreProblems)])
    yield verdict ? { ...each, next: tellOperator } : each
  yield* services.flatMap(reportedProblems)
  const [last] = lastBackups(picture)
  yield* services.flatMap((each) => unusedNotices(each, last?.age_ms))
  yield* orphanNotices(facts.orphaned_volumes ?? [])
  yield* services.flatMap(replacedNotices)
  yield* noBackupNotices(picture, facts)
  yield* quorumNotices(facts)
  if (without_proxy.length > 0)
    yield problem(
      'no-proxy',
      undefined,
      `no proxy serves the routes of ${listed(without_proxy)}`,
      verdict ? tellOperator : addProxy(picture),
    )
}

/** Also while they run, so that the operator acts before an instance fails. */
function outdatedProblems(services: readonly ServiceState[]): Problem[] {
  const names = services.flatMap(({ name, reasons = [] }) =>
    reasons.some(({ code }) => code === 'AWAITS_DOCUMENT') ? name : [],
  )
  const [first, second] = names
  if (first === undefined) return []
  const cause = `no instance of ${listed(names)} starts or restarts, because the restored backup may be older than the data`
  const next = `Apply the current ${second ? 'documents' : 'document'} with "meseta apply -f FILE". "meseta backup status" shows what has changed.`
  return [problem('document-outdated', second ? undefined : first, cause, next)]
}

function addProxy(picture: Picture): string {
  const any = stepsOnAny(picture)
  const add = any ? `${any.onHost('init --proxy')} on ${any.name}` : '"meseta start proxy"'
  return `Start the host of the proxy. If there is none, run ${add}. A proxy of your own must read the routes every 30 seconds.`
}

function* about(
  code: 'service-down' | 'route-down',
  all: ReadonlyArray<{ readonly name: string; readonly why: string }>,
  one: string,
  many: string,
): Generator<Problem> {
  const [first, ...others] = all
  if (first === undefined) return
  const { name, why } = first
  const next = `See "meseta service info ${name}".`
  if (others.length === 0) yield problem(code, name, `the service ${name} ${one}: ${why}`, next)
  else {
    const names = listed(all.map((each) => each.name))
    yield problem(code, undefined, `the services ${names} ${many}`, `For ${name}: ${why}. ${next}`)
  }
}
