/** Numbered instructions whose lines can be pasted into a shell. */
import type { Authority } from '../../../security/broker/authority.ts'
import type { Broker } from '../../../security/broker/brokers.ts'

export type Step = readonly [title: string, lines: readonly string[]]

/** Leaves out those without lines. */
export function steps(all: readonly Step[]): string {
  return all
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines], index) => `${index + 1}. ${title}:\n   ${lines.join('\n   ')}\n`)
    .join('\n')
}

export function copyLine(authority: Authority, broker: Broker): string {
  return `scp -r ${authority.brokerDirectory(broker)}/. root@${broker.host}:${broker.directory}`
}
