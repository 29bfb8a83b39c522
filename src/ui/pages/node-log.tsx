import { EmptyState, PageHeader, type PageProps } from '../components.tsx'
import { momentTime } from '../format.ts'
import { now } from '../live.ts'
import { MarkOf } from '../marks.tsx'
import { isoTime } from '../times.tsx'
import type { LinesView } from '../view-models/index.ts'
import { NodeTools } from './actors.tsx'

/** Symbols for normal lines, warnings and errors. */
const marks: Readonly<Record<string, string>> = {
  warn: 'waiting',
  error: 'failed',
  fatal: 'failed',
}

/** `epoch=1 node="master 1"`: a readable form of a JSON document. */
function pairsOf(fields: string): string {
  try {
    return Object.entries(JSON.parse(fields) as object)
      .map(([name, value]) => `${name}=${wordOf(value)}`)
      .join(' ')
  } catch {
    return fields
  }
}

function wordOf(value: unknown): string {
  return typeof value === 'string' && /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value)
}

/** The log lines of a node. */
export function LinesPage({ view, location }: PageProps<LinesView>) {
  const { node, level, rows } = view
  return (
    <>
      <PageHeader title="Actors">
        Last log lines of {node}, at level {level} and above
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
                {message} <span class="mono muted">{pairsOf(fields)}</span>
              </span>
            </li>
          ))}
        </ul>
      </section>
      {rows.length === 0 && <EmptyState>No line matches.</EmptyState>}
    </>
  )
}
