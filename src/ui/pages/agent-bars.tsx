/** The agents of a small cluster: one bar for each, divided into its tasks. */
import { useState } from 'hono/jsx/dom'
import { memory, plural } from '../format.ts'
import { href } from '../location.ts'
import { State } from '../marks.tsx'
import type { AgentBar } from '../view-models/index.ts'

interface AgentBarsProps {
  readonly bars: readonly AgentBar[]
  readonly resource: 'cpus' | 'mem'
  /** Id of the framework whose tasks are highlighted; empty: all. */
  readonly lit: string
}

export function AgentBars({ bars, resource, lit }: AgentBarsProps) {
  // Instances of one service have the same name, and are highlighted together.
  const [pointed, setPointed] = useState('')
  const format = (amount: number) => (resource === 'mem' ? memory(amount) : plural(amount, 'CPU'))
  return (
    <ul class="agent-bars">
      {bars.map(({ host, condition, total, tasks }) => (
        <li key={host}>
          <p>
            <a href={href('agents', host)}>{host}</a>
            {condition === 'active' ? (
              <span class="muted">{format(total)}</span>
            ) : (
              <State state={condition} />
            )}
          </p>
          <div>
            {tasks.map(({ name, framework, frameworkName, amount, link }) => (
              <a
                key={link}
                href={`#${link}`}
                class={`${lit !== '' && framework !== lit ? 'dim' : ''} ${name === pointed ? 'same' : ''}`}
                style={{ width: `${total > 0 ? (100 * amount) / total : 0}%` }}
                title={`${name} of ${frameworkName}: ${format(amount)}`}
                onPointerEnter={() => setPointed(name)}
                onPointerLeave={() => setPointed('')}
                onFocus={() => setPointed(name)}
                onBlur={() => setPointed('')}
              >
                {name}
              </a>
            ))}
          </div>
        </li>
      ))}
    </ul>
  )
}
