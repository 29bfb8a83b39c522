/** Why the health checks of a service's tasks fail. */
import type { FailedCheckRow } from '../service-view-models.ts'
import { Time } from '../times.tsx'

export function FailedChecks({ rows }: { rows: readonly FailedCheckRow[] }) {
  return (
    <>
      {rows.map(({ task, killed, problem, since, output }) => (
        <section key={task} class="section">
          <h2>
            {killed ? 'Last health' : 'Health'} check of {task}
          </h2>
          <p>
            {problem}; first seen <Time at={since} />
          </p>
          {output.length > 0 && <pre tabindex={0}>{output.join('\n')}</pre>}
        </section>
      ))}
    </>
  )
}
