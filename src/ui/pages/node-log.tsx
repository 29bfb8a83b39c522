import { PageHeader, type PageProps } from '../components.tsx'
import { momentTime, plural } from '../format.ts'
import { now } from '../live.ts'
import { MarkOf } from '../marks.tsx'
import { TableFooter } from '../table.tsx'
import { isoTime } from '../times.tsx'
import type { LinesView } from '../view-models/index.ts'
import { NodeTools } from './actors.tsx'

/** Symbols for normal lines, warnings and errors. */
const marks: Readonly<Record<string, string>> = {
  warn: 'waiting',
  error: 'failed',
  fatal: 'failed',
}

/** The log lines of a node. */
export function LinesPage({ view, location }: PageProps<LinesView>) {
  const { node, level, dropped, rows } = view
  return (
    <>
      <PageHeader title="Actors">
        Log lines of {node}, at level {level} and above
        {dropped > 0 && `. The node no longer has its first ${plural(dropped, 'line')}`}
      </PageHeader>
      <NodeTools view={view} location={location} label="Text" />
      <section class="list">
        <ul>
          {rows.map(({ id, at, level: own, message, fields }) => (
            <li key={id} class="event line">
              <time class="muted" datetime={isoTime(at)}>
                {momentTime(at, now())}
              </time>
              <MarkOf state={marks[own] ?? 'ended'} />
              <span>
                <span class="unseen">{own}: </span>
                {message} <span class="mono muted">{fields}</span>
              </span>
            </li>
          ))}
        </ul>
      </section>
      <TableFooter part={view} location={location} noun="line" kept={['node', 'tab']} />
    </>
  )
}
