/** The output of a task: starts at its end, and follows it. */

import type { Child } from 'hono/jsx'
import { useRef, useState } from 'hono/jsx/dom'
import { parseLocation } from '../address.ts'
import { useEffect } from '../effect.ts'
import { Field, Toggle } from '../fields.tsx'
import { bytes, count, plural } from '../format.ts'
import { Choice, fieldLinks } from '../links.tsx'
import { hrefWith, type PageLocation } from '../location.ts'
import { Icon } from '../marks.tsx'
import { type Search, useOutput, useSearch } from '../output-hooks.ts'
import { endOf } from '../output-reader.ts'
import { type Line, spansOf } from '../output-text.ts'
import type { TaskFiles } from '../view-models/index.ts'

export function Output({ task, location }: { task: TaskFiles; location: PageLocation }) {
  const file = location.query.get('file') ?? 'stdout'
  const outputs = fieldLinks(location, 'file', { stdout: 'stdout', stderr: 'stderr' }, 'stdout')
  const other = [hrefWith(location, {}), file.slice(file.lastIndexOf('/') + 1), true] as const
  return (
    <FileOutput key={file} task={task} file={file}>
      <Choice links={file.startsWith('/') ? [...outputs, other] : outputs} />
    </FileOutput>
  )
}

interface FileOutputProps {
  readonly task: TaskFiles
  readonly file: string
  /** Links to other files. */
  readonly children: Child
}

function FileOutput({ task, file, children }: FileOutputProps) {
  const path = file.startsWith('/') ? file : `${task.sandbox}/${file}`
  const [wrap, setWrap] = useState(false)
  const [follow, setFollow] = useState(true)
  const [find, setFind] = useState('')
  /** Offset of the current hit. */
  const [hit, setHit] = useState<number>()
  /** The line to scroll to. A new object scrolls again. */
  const [target, setTarget] = useState<{ offset: number }>()
  const [isMoving, setMoving] = useState(false)
  /** The size of the file when the page last followed it. */
  const seen = useRef(0)
  const box = useRef<HTMLDivElement>(null)
  const { reader, isLoading, problem, show } = useOutput(task, path, follow)
  const { excerpt, lines } = reader
  const size = excerpt?.size ?? 0
  const from = excerpt?.offset ?? 0
  const to = excerpt ? endOf(excerpt) : 0
  const search = useSearch(task, path, find, size)
  const indexOf = (offset: number) => lines.findLastIndex((line) => line.offset <= offset)
  if (follow) seen.current = size

  const move = async (moving: Promise<void>, offset: number) => {
    setFollow(false)
    setMoving(true)
    if (await show(moving)) setTarget({ offset })
    setMoving(false)
  }
  const goToHit = (offset: number) => {
    setHit(offset)
    void move(reader.reach(offset), offset)
  }
  const lastHit = search.found?.hits.at(-1)
  useEffect(() => {
    if (hit === undefined && lastHit !== undefined) goToHit(lastHit)
  }, [hit, lastHit])
  useEffect(() => {
    if (follow && box.current) box.current.scrollTop = box.current.scrollHeight
  }, [lines, follow, wrap])
  useEffect(() => {
    const line = target && box.current?.querySelectorAll('.block > div')[indexOf(target.offset)]
    if (line) center(line, box.current!)
  }, [target])

  const scrolled = ({ currentTarget }: Event) => {
    const { scrollHeight, scrollTop, clientHeight } = currentTarget as HTMLElement
    const isAtBottom = scrollHeight - scrollTop - clientHeight < 30
    if (!isAtBottom) setFollow(false)
    else if (to >= size && find === '') setFollow(true)
  }
  const fresh = lines.filter(({ offset }) => offset >= seen.current).length
  return (
    <>
      <div class="tools">
        {children}
        <Finder
          text={find}
          change={(text) => {
            setFind(text)
            setHit(undefined)
          }}
          search={search}
          isWaiting={isLoading || isMoving}
          hasFailed={Boolean(problem || search.problem)}
          hit={hit}
          goToHit={goToHit}
        />
        <span class="gap" />
        <Toggle label="Wrap" data-key="w" checked={wrap} change={setWrap} />
        <Toggle label="Follow" data-key="f" checked={follow} change={setFollow} />
        {excerpt && (
          <a class="button" href={excerpt.download} download>
            Download <span class="not-phone">{bytes(size)}</span>
          </a>
        )}
      </div>
      {(problem || search.problem) && <p class="refused">{problem || search.problem}</p>}
      <div class="output-frame">
        <div
          ref={box}
          class={`output${wrap ? ' wrap' : ''}`}
          role="log"
          tabindex={0}
          aria-live="off"
          aria-label={`${file} of ${task.name || task.id}`}
          onScroll={scrolled}
        >
          {from > 0 && (
            <p key="earlier">
              <button
                type="button"
                class="button small"
                onClick={() => move(reader.earlier(), from)}
              >
                Earlier lines
              </button>
            </p>
          )}
          <Lines
            key="lines"
            lines={lines}
            wanted={find.toLowerCase()}
            current={hit === undefined || hit >= to ? -1 : indexOf(hit)}
          />
          {to < size && (
            <p key="later">
              <button type="button" class="button small" onClick={() => move(reader.later(), to)}>
                Later lines
              </button>
            </p>
          )}
          {!problem && lines.length === 0 && <p class="muted">{withoutLines(task, isLoading)}</p>}
        </div>
        {!follow && (to < size || fresh > 0) && (
          <button type="button" class="button more" onClick={() => setFollow(true)}>
            <Icon name="down" />
            {to < size ? 'Go to the end' : plural(fresh, 'new line')}
          </button>
        )}
      </div>
      {to - from < size && (
        <p class="foot">
          <span>
            Showing {plural(lines.length, 'line')}
            {from > 0 && `. ${bytes(from)} come before them`}
            {to < size && `. ${bytes(size - to)} come after them`}.
          </span>
          {from > 0 && (
            <button type="button" class="button small" onClick={() => move(reader.reach(0), 0)}>
              Go to the start
            </button>
          )}
        </p>
      )}
    </>
  )
}

function withoutLines({ over }: TaskFiles, isLoading: boolean): string {
  if (isLoading) return 'Loading …'
  return over ? 'There is no output.' : 'Nothing yet.'
}

/** Scrolls only the box, unlike `scrollIntoView`. */
function center(line: Element, box: HTMLElement): void {
  const mark = line.querySelector('mark.current')
  const own = (mark ?? line).getBoundingClientRect()
  const frame = box.getBoundingClientRect()
  box.scrollTop += own.top - frame.top - frame.height / 2
  if (mark) box.scrollLeft += own.left - frame.left - frame.width / 2
}

interface FinderProps {
  readonly text: string
  readonly change: (text: string) => void
  readonly search: Search
  /** The lines to show have not arrived. */
  readonly isWaiting: boolean
  readonly hasFailed: boolean
  readonly hit: number | undefined
  readonly goToHit: (offset: number) => void
}

function Finder({ text, change, search, isWaiting, hasFailed, hit, goToHit }: FinderProps) {
  const { found, isBusy, goOn } = search
  const hits = found?.hits ?? []
  const index = hit === undefined ? -1 : hits.indexOf(hit)
  const step = (by: number) => {
    const next = hits.at((index + by) % hits.length)
    if (next !== undefined) goToHit(next)
  }
  const isPartial = found !== undefined && found.from > 0
  const status = () => {
    if (text === '' || hasFailed) return ''
    if (found === undefined || isWaiting || (isBusy && hits.length === 0)) return 'searching …'
    const result = hits.length === 0 ? 'not found' : `${count(index + 1)} of ${count(hits.length)}`
    return isPartial ? `${result} in the last ${bytes(found.to - found.from)}` : result
  }
  return (
    <>
      <Field
        type="search"
        placeholder="Find"
        aria-label="Find in the output"
        value={text}
        change={change}
        onKeyDown={({ key, shiftKey }) => key === 'Enter' && step(shiftKey ? 1 : -1)}
      />
      <span class="small muted" role="status">
        {status()}
      </span>
      {isPartial && (
        <button type="button" class="button small" disabled={isBusy} onClick={goOn}>
          Search earlier lines
        </button>
      )}
      {hits.length > 1 && (
        <>
          <button
            type="button"
            class="icon-button"
            aria-label="Hit before"
            onClick={() => step(-1)}
          >
            <Icon name="up" />
          </button>
          <button type="button" class="icon-button" aria-label="Next hit" onClick={() => step(1)}>
            <Icon name="down" />
          </button>
        </>
      )}
    </>
  )
}

/** Lines are drawn in blocks, so that the browser can skip invisible ones. */
const blockLines = 100

interface LinesProps {
  readonly lines: readonly Line[]
  readonly wanted: string
  readonly current: number
}

function Lines({ lines, wanted, current }: LinesProps) {
  const blocks = []
  for (let from = 0; from < lines.length; from += blockLines) {
    const part = lines.slice(from, from + blockLines)
    blocks.push(
      <div key={from} class="block" style={{ 'contain-intrinsic-height': `${part.length * 20}px` }}>
        {part.map((line, index) => (
          <LineText
            key={index}
            line={line.text}
            wanted={wanted}
            isCurrent={from + index === current}
          />
        ))}
      </div>,
    )
  }
  return <>{blocks}</>
}

function LineText({
  line,
  wanted,
  isCurrent,
}: {
  line: string
  wanted: string
  isCurrent: boolean
}) {
  return (
    <div>
      {spansOf(line).map(({ text, look }, index) => (
        <span key={index} class={look}>
          {wanted === '' ? text : marked(text, wanted, isCurrent)}
        </span>
      ))}
    </div>
  )
}

function marked(text: string, wanted: string, isCurrent: boolean) {
  const parts = []
  const lower = text.toLowerCase()
  let from = 0
  for (let at = lower.indexOf(wanted); at !== -1; at = lower.indexOf(wanted, from)) {
    parts.push(
      text.slice(from, at),
      <mark key={at} class={isCurrent ? 'current' : ''}>
        {text.slice(at, at + wanted.length)}
      </mark>,
    )
    from = at + wanted.length
  }
  return [...parts, text.slice(from)]
}

const summaryBytes = 4096
const summaryLines = 8

/** The end of its output: of stderr if the task failed. */
export function LastLines({ task, whole }: { task: TaskFiles; whole: string }) {
  const failed = task.over && task.state !== 'TASK_FINISHED'
  const file = failed ? 'stderr' : 'stdout'
  const path = `${task.sandbox}/${file}`
  const { reader, isLoading, problem } = useOutput(task, path, true, summaryBytes)
  const { lines } = reader
  return (
    <section class="section">
      <div class="heading">
        <h2>Last lines of {file}</h2>
        <span class="gap" />
        <a
          class="link small"
          href={hrefWith(parseLocation(whole.slice(1)), { file: failed ? file : '' })}
        >
          Whole output
        </a>
      </div>
      {problem && <p class="refused">{problem}</p>}
      {!problem && lines.length === 0 && <p class="muted">{withoutLines(task, isLoading)}</p>}
      {lines.length > 0 && (
        <pre tabindex={0}>
          {lines.slice(-summaryLines).map((line, index) => (
            <LineText key={index} line={line.text} wanted="" isCurrent={false} />
          ))}
        </pre>
      )}
    </section>
  )
}
