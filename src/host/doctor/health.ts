/** The cluster's health as findings. */
import type { Code, Facts, Health, Problem } from '../../health/index.ts'
import type { Finding } from './finding.ts'

/** The checks that are older than the codes. */
const checks: Readonly<Partial<Record<Code, string>>> = {
  'no-leader': 'leader',
  'no-quorum': 'replicas',
  'server-down': 'replicas',
  'node-silent': 'replicas',
  'replica-not-voting': 'replicas',
  'single-master': 'redundancy',
  'even-masters': 'redundancy',
  'few-replicas': 'redundancy',
  'scheduler-silent': 'scheduler',
  'no-agents': 'agents',
  'agent-disconnected': 'agents',
  'agent-unreachable': 'agents',
  'agent-deactivated': 'agents',
  'no-backups': 'backups',
}

export function findingOf({ code, severity, cause, next }: Problem): Finding {
  const level = severity === 'critical' ? 'bad' : 'warn'
  return { check: checks[code] ?? code, code, level, what: cause, next }
}

export function* healthFindings(
  { problems, notices, logs }: Health,
  { agents, scheduler }: Facts,
): Generator<Finding> {
  const all = [...problems, ...notices].map(findingOf)
  const isFine = (check: string) => !all.some((each) => each.check === check)
  const registry = logs.find(({ kind }) => kind === 'master')
  if (registry && isFine('replicas') && logs.every((log) => log.voting === log.members.length))
    yield { check: 'replicas', level: 'ok', what: `masters that vote: ${registry.voting}` }
  if (agents && isFine('agents'))
    yield { check: 'agents', level: 'ok', what: `${agents.active} agents, all active` }
  if (scheduler === 'up')
    yield { check: 'scheduler', level: 'ok', what: 'the scheduler of services and jobs answers' }
  yield* all
}
