/** Tables with rows that update in place. Their order, filters and page are in the address. */

import type { Child } from 'hono/jsx'
import { memo, useRef, useState } from 'hono/jsx/dom'
import { Command, Copy, EmptyState } from './components.tsx'
import { useEffect } from './effect.ts'
import { Checkbox, Field } from './fields.tsx'
import { count, plural, sentence, stateLabel } from './format.ts'
import { now } from './live.ts'
import { href, hrefWith, type PageLocation, replaceLocation } from './location.ts'
import { Icon } from './marks.tsx'
import type { Facet, Pagination } from './view-models/index.ts'

export interface Column<Row> {
  readonly title: Child
  /** Position and style of the cell on a phone: see tables.css. */
  readonly look?: string
  /** Name of the order by this column. */
  readonly sort?: string
  readonly cell: (row: Row) => Child
}

export function agentColumn(look: string): Column<{ agent: string; host: string }> {
  return { title: 'Agent', look, cell: (row) => <a href={href('agents', row.agent)}>{row.host}</a> }
}

interface TableProps<Row> {
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  readonly keyOf: (row: Row) => string
  /** For sortable tables: the current address, and the default order. */
  readonly location?: PageLocation
  readonly sorted?: string
  /** Keys of the selected rows; without it rows cannot be selected. */
  readonly chosen?: ReadonlySet<string>
  readonly onChoose?: (change: (chosen: ReadonlySet<string>) => ReadonlySet<string>) => void
  readonly look?: string
  /** Elements may be reused for another row: see useRecycled. */
  readonly recycled?: boolean
}

export function Table<Row>(props: TableProps<Row>) {
  const { label, columns, keyOf, location, sorted, chosen, onChoose } = props
  const { look = '', recycled = false } = props
  const rows = useViewportFirst(props.rows, keyOf, recycled)
  const order = location?.query.get('sort') ?? sorted
  const day = new Date(now()).toDateString()
  const slots = useRecycled(rows.map(keyOf), recycled)
  const toggle = (keys: readonly string[], on: boolean) =>
    onChoose?.((known) => {
      const next = new Set(known)
      for (const key of keys) on ? next.add(key) : next.delete(key)
      return next
    })
  return (
    <div class={`table ${look}${chosen ? ' choosing' : ''}`}>
      <table aria-label={label}>
        <thead>
          <tr>
            {chosen && (
              <th class="check">
                <Checkbox
                  aria-label="Select all shown"
                  checked={rows.length > 0 && rows.every((row) => chosen.has(keyOf(row)))}
                  change={(on) => toggle(rows.map(keyOf), on)}
                />
              </th>
            )}
            {columns.map(({ title, look: own = '', sort }, index) => (
              <th
                key={index}
                scope="col"
                class={own.replace(/\bcell\b.*/, '')}
                {...(sort !== undefined && sort === order && { 'aria-sort': 'other' as const })}
              >
                {sort !== undefined && location ? (
                  <a href={hrefWith(location, { sort: sort === sorted ? '' : sort })}>{title}</a>
                ) : (
                  title
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => {
            const key = keyOf(row)
            return (
              <DrawnRow
                key={slots[index]}
                row={row}
                columns={columns as readonly Column<unknown>[]}
                isChosen={chosen?.has(key)}
                day={day}
                choose={(on) => toggle([key], on)}
              />
            )
          })}
        </tbody>
      </table>
    </div>
  )
}

/** Number of rows that fill a large screen. */
const viewportRows = 40

/** Draws the visible rows first. Below them, previous rows stay for a moment. */
function useViewportFirst<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => string,
  isLong: boolean,
): readonly Row[] {
  const drawn = useRef<readonly Row[]>([])
  const [, drawRest] = useState(0)
  const isPart = isLong && rows !== drawn.current && rows.length > viewportRows
  useEffect(() => {
    drawn.current = rows
    if (!isPart) return
    const timer = setTimeout(() => drawRest((times) => times + 1))
    return () => clearTimeout(timer)
  }, [rows])
  if (!isPart) return rows
  const first = rows.slice(0, viewportRows)
  const shown = new Set(first.map(keyOf))
  const before = drawn.current.slice(viewportRows, rows.length)
  return [...first, ...before.filter((row) => !shown.has(keyOf(row)))]
}

/**
 * Keys for the elements of rows. With recycling, new rows reuse the elements of removed ones,
 * because browsers take far longer to remove and create them. Not for rows with buttons, whose
 * pending confirmation must not move to another row.
 */
function useRecycled(keys: readonly string[], isRecycled: boolean): readonly string[] {
  const known = useRef<ReadonlyMap<string, string>>(new Map())
  const made = useRef(0)
  if (!isRecycled) return keys
  const present = new Set(keys)
  const free = [...known.current].flatMap(([key, slot]) => (present.has(key) ? [] : [slot]))
  known.current = new Map(
    keys.map((key) => [key, known.current.get(key) ?? free.shift() ?? String(made.current++)]),
  )
  return keys.map((key) => known.current.get(key) ?? key)
}

interface RowProps {
  readonly row: unknown
  readonly columns: readonly Column<unknown>[]
  /** Undefined: cannot be selected. */
  readonly isChosen: boolean | undefined
  /** Times on other days include the date. */
  readonly day: string
  readonly choose: (on: boolean) => void
}

/** Drawn again only after a change, since most rows of a long list have none. */
const DrawnRow = memo(
  ({ row, columns, isChosen, choose }: RowProps) => (
    <tr class={isChosen ? 'chosen' : ''}>
      {isChosen !== undefined && (
        <td class="check">
          <Checkbox aria-label="Select" checked={isChosen} change={choose} />
        </td>
      )}
      {columns.map(({ title, look: own = '', cell }, index) => (
        <td key={index} class={own} data-label={typeof title === 'string' ? title : undefined}>
          {cell(row)}
        </td>
      ))}
    </tr>
  ),
  (before, next) =>
    before.row === next.row &&
    before.isChosen === next.isChosen &&
    before.day === next.day &&
    before.columns.length === next.columns.length &&
    before.columns.every((column, index) => column === next.columns[index]),
)

interface StableRows<Row> {
  readonly rows: readonly Row[]
  /** Rows that are shown, although the list no longer has them. */
  readonly left: readonly Row[]
  /** Number of rows that wait, and the function that shows them. */
  readonly fresh: number
  readonly show: () => void
}

/**
 * Keeps rows in place after the user has scrolled, or while `held`. Known rows then change in place,
 * and new ones wait. The list has no news of the rows in `left`: the caller must update or hide them.
 */
export function useStableRows<Row>(
  { rows, query }: Pagination & { readonly rows: readonly Row[] },
  keyOf: (row: Row) => string,
  held: boolean,
): StableRows<Row> {
  const kept = useRef<{ query?: string; rows: readonly Row[] }>({ rows: [] })
  const [, redraw] = useState(0)
  const isScrolled = scrollY > 120
  if (kept.current.query !== query || !(held || isScrolled)) {
    kept.current = { query, rows }
    return { rows, left: [], fresh: 0, show: () => {} }
  }
  const latest = new Map(rows.map((row) => [keyOf(row), row]))
  const steady = kept.current.rows.map((row) => latest.get(keyOf(row)) ?? row)
  const shown = new Set(steady.map(keyOf))
  kept.current = { query, rows: steady }
  return {
    rows: steady,
    left: steady.filter((row) => !latest.has(keyOf(row))),
    fresh: rows.filter((row) => !shown.has(keyOf(row))).length,
    show() {
      kept.current = { rows: [] }
      scrollTo(0, 0)
      redraw((times) => times + 1)
    },
  }
}

/** A field that filters the list after each key, with a short delay. */
export function Filter({ location, label }: { location: PageLocation; label: string }) {
  const given = location.query.get('q') ?? ''
  const [text, setText] = useState(given)
  const typed = useRef(given)
  useEffect(() => {
    // The address was changed from outside, by "back" or "clear the filter".
    if (given !== typed.current) {
      typed.current = given
      setText(given)
    }
  }, [given])
  useEffect(() => {
    if (text === typed.current) return
    const timer = setTimeout(() => {
      typed.current = text
      replaceLocation(hrefWith(location, { q: text }))
    }, 150)
    return () => clearTimeout(timer)
  }, [text])
  return (
    <Field
      type="search"
      placeholder={label}
      aria-label={`Filter: ${label}`}
      value={text}
      change={setText}
    />
  )
}

const valuesFiltered = 8

export function Facets({ facets, location }: { facets: readonly Facet[]; location: PageLocation }) {
  return (
    <>
      {facets
        .filter(({ values, field }) => values.length > 1 || location.query.has(field))
        .map((facet) => (
          <FacetMenu key={facet.field} facet={facet} location={location} />
        ))}
    </>
  )
}

function FacetMenu({ facet, location }: { facet: Facet; location: PageLocation }) {
  const { field, title, values, total } = facet
  const menu = useRef<HTMLDetailsElement>(null)
  const [isOpen, setOpen] = useState(false)
  const [text, setText] = useState('')
  const chosen = location.query.get(field)
  const word = (value: string, label: string) => (field === 'state' ? stateLabel(value)[1] : label)
  useEffect(() => {
    const close = ({ target }: Event) => {
      if (!menu.current?.contains(target as Node)) menu.current?.removeAttribute('open')
    }
    addEventListener('pointerdown', close)
    return () => removeEventListener('pointerdown', close)
  }, [])
  const current = values.find(({ value }) => value === chosen)
  const end = () => menu.current?.removeAttribute('open')
  return (
    <details
      class="facet"
      ref={menu}
      onToggle={() => setOpen(menu.current?.open === true)}
      onKeyDown={({ key }) => {
        if (key !== 'Escape') return
        end()
        menu.current?.querySelector('summary')?.focus()
      }}
    >
      <summary class="button">
        {sentence(title)}
        {chosen !== null && <b>{word(chosen, current?.label ?? chosen)}</b>}
      </summary>
      {isOpen && (
        <div class="popover">
          {values.length > valuesFiltered && (
            <Field aria-label={`Find ${title}`} placeholder="Find" value={text} change={setText} />
          )}
          {chosen !== null && (
            <a href={hrefWith(location, { [field]: '' })} onClick={end}>
              All
            </a>
          )}
          {values
            .filter(({ label }) => label.toLowerCase().includes(text.toLowerCase()))
            .map(({ value, label, count: entries }) => (
              <a
                key={value}
                href={hrefWith(location, { [field]: value })}
                aria-current={value === chosen ? 'true' : undefined}
                onClick={end}
              >
                {word(value, label)}
                <span>{count(entries)}</span>
              </a>
            ))}
          {total > values.length && (
            <p class="partial">
              The {count(values.length)} most frequent of {count(total)}. Filter the list to see
              others.
            </p>
          )}
        </div>
      )}
    </details>
  )
}

interface TableFooterProps {
  readonly part: Pagination
  readonly location: PageLocation
  /** Named if nothing matches: `agent` */
  readonly noun: string
  readonly command?: string
  /** The command that creates the first one. */
  readonly begin?: string
  /** Fields of the address that are not filters. */
  readonly kept?: readonly string[]
  /** Data that can be copied as JSON. */
  readonly rows?: readonly unknown[]
}

/** The current page and its links to others, and the equivalent command. */
export function TableFooter(props: TableFooterProps) {
  const { part, location, noun, command, begin, kept = [], rows } = props
  const { from, size, matching, total, isCut } = part
  if (matching === 0) {
    const filters = [...location.query.keys()].filter((field) => !kept.includes(field))
    const unfiltered = hrefWith(location, Object.fromEntries(filters.map((field) => [field, ''])))
    return (
      <EmptyState>
        {total === 0 ? `There are no ${noun}s.` : `No ${noun} matches. There are ${count(total)}. `}
        {total === 0 && begin && <Command>{begin}</Command>}
        {total > 0 && (
          <a class="button" href={unfiltered}>
            Clear the filter
          </a>
        )}
      </EmptyState>
    )
  }
  const page = Math.floor(from / size) + 1
  const last = Math.ceil(matching / size)
  const to = (wanted: number) =>
    wanted === page || wanted < 1 || wanted > last
      ? undefined
      : hrefWith(location, { page: wanted === 1 ? '' : String(wanted) })
  return (
    <footer class="foot">
      {last > 1 && (
        <PageLinks
          links={{ First: to(1), Previous: to(page - 1), Next: to(page + 1), Last: to(last) }}
        />
      )}
      <span>
        {last > 1 && `${count(from + 1)} to ${count(Math.min(matching, from + size))} of `}
        {isCut && 'the first '}
        {plural(matching, noun)}
        {isCut
          ? `. There are ${count(total)}, and the filter searches all of them.`
          : matching < total && ` that ${matching === 1 ? 'matches' : 'match'}, of ${count(total)}`}
      </span>
      <span class="gap" />
      {command && <Copy text={command}>Copy as command</Copy>}
      {rows && <Copy text={() => JSON.stringify(rows, undefined, 2)}>Copy as JSON</Copy>}
    </footer>
  )
}

/**
 * Links to other pages of a list, by their titles. A link without an address is disabled, but keeps
 * its place, so that no other link moves under the pointer or takes the focus.
 */
export function PageLinks({ links }: { links: Readonly<Record<string, string | undefined>> }) {
  return (
    <nav class="parts" aria-label="Parts of the list">
      {Object.entries(links).map(([title, address]) => (
        <a
          key={title}
          href={address}
          aria-disabled={address === undefined ? 'true' : undefined}
          tabindex={address === undefined ? -1 : 0}
        >
          {title}
        </a>
      ))}
    </nav>
  )
}

export function NewRowsNotice({ fresh, show }: { fresh: number; show: () => void }) {
  if (fresh === 0) return null
  return (
    <button type="button" class="button fresh" onClick={show}>
      <Icon name="up" />
      {count(fresh)} new
    </button>
  )
}
