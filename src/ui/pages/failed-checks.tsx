/** Why the health checks of a service's tasks fail. */

import { Time } from '../times.tsx'
import type { FailedCheckRow } from '../view-models/index.ts'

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
