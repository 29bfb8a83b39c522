/**
 * What can be wrong with a cluster. docs/operate/troubleshooting.md lists the codes, which never
 * change. test/integration/advice-long.test.ts follows the advice for those of the cluster itself.
 */

/**
 * `critical`: a part of the cluster has stopped. `warning`: it survives fewer failures than its
 * size promises, or soon will. `notice`: the operator may have chosen it, so the cluster is healthy.
 */
export type Severity = 'critical' | 'warning' | 'notice'

/** In the order in which they are shown: causes before their effects. */
export const severities = {
  'no-quorum': 'critical',
  'no-leader': 'critical',
  'address-lost': 'critical',
  'scheduler-silent': 'critical',
  'no-agents': 'critical',
  'bridge-failed': 'critical',
  'names-failed': 'critical',
  'proxy-silent': 'critical',
  'address-unreachable': 'critical',
  'disk-full': 'warning',
  'disk-failed': 'warning',
  'port-blocked': 'warning',
  'no-route': 'warning',
  'server-down': 'warning',
  'node-silent': 'warning',
  'replica-not-voting': 'warning',
  'disk-nearly-full': 'warning',
  'clock-skew': 'warning',
  'network-policy-failed': 'warning',
  'agent-disk-full': 'warning',
  'agent-disconnected': 'warning',
  'agent-unreachable': 'warning',
  'preemption-overdue': 'warning',
  'no-proxy': 'critical',
  'route-down': 'critical',
  'service-down': 'critical',
  'state-unreadable': 'critical',
  'data-unrestored': 'warning',
  'document-outdated': 'warning',
  'state-nearly-full': 'warning',
  'storage-nearly-full': 'warning',
  'entities-unreadable': 'warning',
  'entities-set-aside': 'warning',
  'entities-failing': 'warning',
  'entities-old-mail': 'warning',
  'entities-short-of-room': 'warning',
  'backup-overdue': 'warning',
  'quorum-on-one-host': 'notice',
  'no-backups': 'notice',
  'volume-unused': 'notice',
  'data-replaced': 'notice',
  'entities-given-up': 'notice',
  'entities-discarding': 'notice',
  'entities-unhosted': 'notice',
  'agent-deactivated': 'notice',
  'single-master': 'notice',
  'even-masters': 'notice',
  'few-replicas': 'notice',
} as const satisfies Record<string, Severity>

export type Code = keyof typeof severities

export interface Problem {
  readonly code: Code
  readonly severity: Severity
  /** The name of the server, host, node or service. Absent if it is about the cluster, or about several. */
  readonly subject?: string
  readonly cause: string
  /** What to do. Commands are in double quotes. */
  readonly next: string
}

export function problem(
  code: Code,
  subject: string | undefined,
  cause: string,
  next: string,
): Problem {
  return { code, severity: severities[code], ...(subject && { subject }), cause, next }
}

const namesMax = 5

/** `a`, `a and b`, `a, b, c, d, e and 3 more` */
export function listed(all: ReadonlyArray<string | number>): string {
  const names = [...new Set(all)]
  const more = names.length - namesMax
  const shown = more > 0 ? [...names.slice(0, namesMax), `${more} more`] : names
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`
}
