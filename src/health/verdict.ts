/** The problems as a member of a team sees them: without the servers' names, addresses and files. */
import type { Verdict } from '../../protocol/operator/index.ts'
import type { Code, Problem } from './problems.ts'

/** Members may list the agents, so the causes that name those stay. */
const causes: Readonly<Partial<Record<Code, string>>> = {
  'no-quorum': 'a part of the cluster has no quorum',
  'address-lost': 'a server has lost its address',
  'scheduler-silent': 'the scheduler does not answer',
  'disk-full': 'the disk of a server is full',
  'disk-failed': 'a host cannot write to its disk',
  'bridge-failed': 'the containers on a host are cut off',
  'names-failed': 'the names of services do not resolve on a host',
  'network-policy-failed': 'the tasks on a host may reach the closed ports of others',
  'proxy-silent': 'a proxy does not answer',
  'address-unreachable': 'a host cannot reach the instances on another',
  'port-blocked': 'a port between servers is blocked',
  'no-route': 'two servers do not hear each other',
  'server-down': 'a server does not answer',
  'node-silent': 'a node does not answer',
  'replica-not-voting': 'a replica does not vote',
  'disk-nearly-full': 'the disk of a server is nearly full',
  'clock-skew': 'the clock of a host is wrong',
  'backup-overdue': 'a regular backup is overdue',
  'preemption-overdue': 'a preempted task has not ended in time',
}

/** One for each code. */
export function withoutDetails(problems: readonly Problem[]): Verdict {
  return [...new Map(problems.map((each) => [each.code, each])).values()].map(
    ({ code, severity, cause }) => {
      const isOfAgents = code.includes('agent')
      return { code, severity, cause: isOfAgents ? cause : (causes[code] ?? code) }
    },
  )
}

export const tellOperator =
  'Tell an operator, for whom "meseta status" has the details and the next step.'

export function problemsIn(verdict: Verdict): Problem[] {
  return verdict.map((each) => ({ ...each, next: tellOperator }) as Problem)
}
