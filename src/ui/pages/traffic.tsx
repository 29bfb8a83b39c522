/** How clients reach a service, and the share of traffic for each version. */

import { useState } from 'hono/jsx/dom'
import { callScheduler } from '../calls.ts'
import { Confirm } from '../components.tsx'
import { Field, Form } from '../fields.tsx'
import { count } from '../format.ts'
import { may } from '../permissions.ts'
import type { Traffic } from '../view-models/index.ts'

export function TrafficShares({ name, traffic }: { name: string; traffic: Traffic }) {
  const { way, shares, warnings = [] } = traffic
  const [typed, setTyped] = useState<Readonly<Record<string, string>>>({})
  const textOf = (version: number, percent: number) => typed[version] ?? String(percent)
  const values = shares.map(({ version, percent }) => Number(textOf(version, percent)))
  const isWhole =
    values.every((value) => value >= 0) && values.reduce((sum, value) => sum + value, 0) <= 100
  const wanted = Object.fromEntries(shares.map(({ version }, at) => [version, values[at] ?? 0]))
  const share = (next: Readonly<Record<string, number>>) =>
    callScheduler('SHARE_TRAFFIC', { name, shares: next }).then(() => setTyped({}))
  return (
    <section class="list">
      <h2>Traffic</h2>
      <p class="muted">{way}</p>
      {warnings.map((warning) => (
        <p key={warning}>
          <b>Warning:</b> {warning}
        </p>
      ))}
      {shares.length === 0 && <p class="muted">No instance receives traffic.</p>}
      {shares.length > 1 && (
        <Form>
          <ul>
            {shares.map(({ version, percent }) => (
              <li key={version}>
                <b>Version {version}</b>
                <span class="muted">{count(percent)} %</span>
                {may('change') && (
                  <span class="scale-to">
                    <Field
                      type="number"
                      min="0"
                      max="100"
                      aria-label={`Share of version ${version}, in percent`}
                      value={textOf(version, percent)}
                      change={(text) => setTyped({ ...typed, [version]: text })}
                    />
                  </span>
                )}
              </li>
            ))}
          </ul>
          <p class="actions">
            <Confirm
              small
              disabled={!isWhole || Object.keys(typed).length === 0}
              sure="Yes, apply these shares"
              run={() => share(wanted)}
            >
              Set
            </Confirm>
            <Confirm small sure="Yes, distribute traffic evenly" run={() => share({})}>
              Even
            </Confirm>
          </p>
        </Form>
      )}
    </section>
  )
}
