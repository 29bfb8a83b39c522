/** Why a framework gets offers or not: all agents, grouped by reason. */
import { useEffect, useState } from 'hono/jsx/dom'
import { Refused, read } from '../calls.ts'
import { clockTime, count, plural } from '../format.ts'
import { href } from '../location.ts'
import { Age } from '../times.tsx'
import type { OfferReasons } from '../view-models/index.ts'

/** Describes agents with the same reason. The master's own explanation follows. */
const reasons: Readonly<Record<string, string>> = {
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
  REFUSED: 'were declined by it',
}

/** Nothing prevents offers of these agents. */
const good: ReadonlySet<string> = new Set(['HELD', 'OFFERABLE'])

const shades = ['--used', '--pale', '--edge', '--muted', '--line']

export function WhyPanel({ framework, name }: { framework: string; name: string }) {
  const [why, setWhy] = useState<OfferReasons>()
  const [problem, setProblem] = useState('')
  const ask = async () => {
    try {
      setProblem('')
      setWhy(await read<OfferReasons>('why', { framework }))
    } catch (error) {
      setProblem(error instanceof Refused ? `${error.message} ${error.advice}` : String(error))
    }
  }
  useEffect(() => void ask(), [framework])
  if (why === undefined) {
    return problem === '' ? (
      <section class="why empty-why" aria-busy="true" />
    ) : (
      <p class="refused">{problem}</p>
    )
  }
  if (why.reasons.length === 0) return null
  if (why.reasons.every(({ reason }) => reason === 'SUPPRESSED')) {
    return <p class="calm muted">It has suppressed offers.</p>
  }
  const offered = why.reasons.filter(({ reason }) => good.has(reason))
  const [first] = why.reasons
  const gets = offered.reduce((sum, { agents }) => sum + agents, 0)
  return (
    <section class="why">
      <div class="heading">
        <h2>
          {gets > 0
            ? `${name} has or will get offers from ${plural(gets, 'agent')}`
            : first?.agents === 1
              ? `${name} gets no offers from ${first.host}`
              : `${name} gets no offers: ${count(first?.agents ?? 0)} agents ${reasons[first?.reason ?? ''] ?? ''}`}
        </h2>
        <span class="gap" />
        <span class="small muted not-phone">
          asked <Age since={why.at} /> ago
        </span>
        <button type="button" class="button small" onClick={ask}>
          Ask again
        </button>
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
              {agents === 1 ? (
                <a href={href('agents', host)}>{host}</a>
              ) : (
                (reasons[reason] ?? reason.toLowerCase())
              )}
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
