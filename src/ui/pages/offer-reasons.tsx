/** Why a framework gets offers or not: all agents, grouped by reason. */
import { read } from '../calls.ts'
import { clockTime, count, plural } from '../format.ts'
import { usePolled } from '../live.ts'
import { href } from '../location.ts'
import type { OfferReasons } from '../view-models/index.ts'

type Reason = OfferReasons['reasons'][number]['reason']

/** Describes agents with the same reason. The master's own explanation follows. */
const reasons: Readonly<Record<Reason, string>> = {
  HELD: 'are in its hands',
  OFFERABLE: 'are offered to it in one of the next rounds',
  NOT_NEXT: 'went to a framework that came first',
  NOTHING_FREE: 'are fully used by others',
  FRAMEWORK_INACTIVE: 'wait until it listens again',
  SUPPRESSED: 'are not offered since it suppressed offers',
  RECOVERING: 'wait until enough agents are back after a failover',
  AGENT_INACTIVE: 'are not in service',
  NOT_WHITELISTED: 'are not on the whitelist',
  CAPABILITY: 'need a capability that it lacks',
  CONSTRAINT: 'are excluded by its constraints',
  RESERVED: 'are reserved to other roles',
  QUOTA_LIMIT: 'would exceed the limit of its role',
  HEADROOM: 'are held back for the guarantees of other roles',
  BELOW_MINIMUM: 'have less free than it accepts',
  NOT_REQUESTED: 'have nothing free that it has requested',
  REFUSED: 'were declined by it',
  PREEMPTING: 'are being cleared for it',
  PREEMPTED: 'have resources that it must give back',
  CLAIMED: 'are kept for waiting tasks',
}

/** A newer master may have more reasons. */
function wordsFor(reason: Reason): string {
  return reasons[reason] ?? 'are not offered for another reason'
}

/** Nothing prevents offers of these agents. */
const good: ReadonlySet<string> = new Set(['HELD', 'OFFERABLE'])

const shades = ['--used', '--pale', '--edge', '--muted', '--line']

export function WhyPanel({ framework, name }: { framework: string; name: string }) {
  const { value: why, problem } = usePolled(framework, (signal) =>
    read<OfferReasons>('why', { framework }, signal),
  )
  if (problem !== undefined) return <p class="refused">{problem}</p>
  if (why === undefined) return <section class="why empty-why" aria-busy="true" />
  const [first] = why.reasons
  if (first === undefined) return null
  if (why.reasons.every(({ reason }) => reason === 'SUPPRESSED')) {
    return <p class="calm muted">It has suppressed offers.</p>
  }
  const offered = why.reasons.filter(({ reason }) => good.has(reason))
  const gets = offered.reduce((sum, { agents }) => sum + agents, 0)
  return (
    <section class="why">
      <div class="heading">
        <h2>
          {gets > 0
            ? `${name} has or will get offers from ${plural(gets, 'agent')}`
            : first.agents === 1
              ? `${name} gets no offers from ${first.host}`
              : `${name} gets no offers: ${count(first.agents)} agents ${wordsFor(first.reason)}`}
        </h2>
      </div>
      <div class="stack" role="img" aria-label="Agents by reason">
        {why.reasons.map(({ reason, role, agents }, index) => (
          <i
            key={reason + role}
            style={{ flex: String(agents), '--shade': `var(${shades[index] ?? '--line'})` }}
          />
        ))}
      </div>
      <ul>
        {why.reasons.map(({ reason, role, agents, message, host, until }, index) => (
          <li key={reason + role}>
            <b>{count(agents)}</b>
            <i class="swatch" style={{ background: `var(${shades[index] ?? '--line'})` }} />
            <div>
              {agents === 1 ? <a href={href('agents', host)}>{host}</a> : wordsFor(reason)}
              {role !== '*' && <span class="muted"> in role {role}</span>}
              {until !== undefined && <span class="muted">, again from {clockTime(until)}</span>}
              <p class="muted">{agents === 1 ? message : `${host}: ${message}`}</p>
            </div>
          </li>
        ))}
      </ul>
    </section>
  )
}
