/** Small components used by all pages. */

import type { Child } from 'hono/jsx'
import { useRef, useState } from 'hono/jsx/dom'
import { Refused } from './calls.ts'
import { copyText } from './clipboard.ts'
import { useEffect } from './effect.ts'
import type { Fact } from './fact.ts'
import { count, memory, memoryUnit, percent } from './format.ts'
import type { PageLocation } from './location.ts'
import { MarkOf } from './marks.tsx'
import { may } from './permissions.ts'
import type { Amount, Frame, PageAction, View } from './view-models/index.ts'

export interface PageProps<Shown extends View> {
  readonly view: Shown
  readonly location: PageLocation
  readonly frame: Frame | undefined
}

interface PageHeaderProps {
  readonly title: Child
  /** Its symbol precedes the title. */
  readonly state?: string
  /** A link back to the parent page. */
  readonly above?: Child
  readonly actions?: Child
  readonly children?: Child
}

export function PageHeader({ title, state, above, actions, children }: PageHeaderProps) {
  return (
    <header class="head">
      <div>
        {above && <p class="above">{above}</p>}
        <h1 tabIndex={-1}>
          {state !== undefined && <MarkOf state={state} />}
          {title}
        </h1>
        {children && <p>{children}</p>}
      </div>
      {actions && <div class="actions">{actions}</div>}
    </header>
  )
}

function Unit({ children }: { children: Child }) {
  return <span class="muted">{children}</span>
}

/** Shows nothing for empty and unknown values. */
export function Count({ value }: { value: number | undefined }) {
  return value ? count(value) : <span class="muted">{value === 0 ? '0' : '–'}</span>
}

export function Memory({ mb }: { mb: number }) {
  const [value, unit] = memory(mb).split(' ')
  return mb === 0 ? (
    <span class="muted">0</span>
  ) : (
    <>
      {value} <Unit>{unit}</Unit>
    </>
  )
}

/** Allocated and offered fractions of a total, as a bar. */
export function Bar({
  allocated,
  offered = 0,
  total,
}: Omit<Amount, 'name' | 'offered'> & { offered?: number }) {
  const part = (value: number) => `${total > 0 ? Math.min(100, (100 * value) / total) : 0}%`
  return (
    <span class="bar" style={{ '--allocated': part(allocated), '--offered': part(offered) }}>
      {offered > 0 && <i />}
    </span>
  )
}

/** `▓▓░░ 6 of 8` */
export function Usage({ of, noun = '' }: { of: Amount | undefined; noun?: string }) {
  if (of === undefined || of.total === 0) return <span class="muted">–</span>
  const isBytes = of.name === 'mem' || of.name === 'disk'
  const [unit, size] = isBytes ? memoryUnit(of.total) : ['', 1]
  const format = (value: number) => count(isBytes ? Math.round((value / size) * 10) / 10 : value)
  // A small fraction stays visible.
  const isLittle = isBytes && of.allocated > 0 && of.allocated < size / 10
  return (
    <span class="usage">
      <Bar {...of} />
      <span>{isLittle ? memory(of.allocated) : format(of.allocated)}</span>
      <Unit>
        of {format(of.total)} {unit}
        {noun && <span class="phone-only"> {noun}</span>}
      </Unit>
    </span>
  )
}

export function amount(amounts: readonly Amount[], name: Amount['name']): Amount | undefined {
  return amounts.find((each) => each.name === name)
}

export const resourceNames = { cpus: 'CPUs', mem: 'Memory', disk: 'Disk', gpus: 'GPUs' }

const swatches = { allocated: 'swatch allocated', offered: 'swatch offered', idle: 'swatch' }

/** All resources with their numbers; the header explains the colours of the bars. */
export function Resources({ amounts }: { amounts: readonly Amount[] }) {
  const format = (name: string, value: number) =>
    name === 'mem' || name === 'disk' ? <Memory mb={value} /> : <Count value={value} />
  return (
    <div class="table resources">
      <table aria-label="Resources">
        <thead>
          <tr>
            <th scope="col">Resources</th>
            <th scope="col">
              <span class="unseen">Share</span>
            </th>
            {Object.entries(swatches).map(([title, look]) => (
              <th key={title} scope="col" class="number">
                <i class={look} />
                {title}
              </th>
            ))}
            <th scope="col" class="number">
              total
            </th>
          </tr>
        </thead>
        <tbody>
          {amounts.map((each) => {
            const { name, total, allocated, offered } = each
            return (
              <tr key={name}>
                <th scope="row" class="cell">
                  {resourceNames[name]}
                </th>
                <td class="rest cell below-wide">
                  <Bar {...each} />
                </td>
                <td class="number cell right">
                  {format(name, allocated)}
                  <span class="phone-only muted"> of {format(name, total)}</span>
                </td>
                <td class="number">{format(name, offered)}</td>
                <td class="number">{format(name, Math.max(0, total - allocated - offered))}</td>
                <td class="number">{format(name, total)}</td>
              </tr>
            )
          })}
        </tbody>
      </table>
    </div>
  )
}

export function Share({ value }: { value: number }) {
  return (
    <span class="share">
      <Bar allocated={value} total={1} />
      <span>{percent(value)}</span>
    </span>
  )
}

/** Names and values, without empty ones. */
export function Facts({ facts }: { facts: ReadonlyArray<readonly [string, Child]> }) {
  const known = facts.filter(([, value]) => value !== undefined && value !== '' && value !== false)
  if (known.length === 0) return null
  return (
    <dl>
      {known.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

export function factsOf(facts: readonly Fact[]): Array<readonly [string, string]> {
  return facts.map(({ name, value }) => [name, value] as const)
}

export function idFact(id: string): readonly [string, Child] {
  const value = <span class="mono">{id}</span>
  return ['Id', value]
}

/** @param text a function if creating the text takes time */
export function Copy({ text, children }: { text: string | (() => string); children: Child }) {
  const [copied, setCopied] = useState(false)
  const copy = async () => {
    await copyText(typeof text === 'string' ? text : text())
    setCopied(true)
    setTimeout(() => setCopied(false), 1000)
  }
  return (
    <button type="button" class="button small" onClick={copy}>
      {copied ? 'Copied' : children}
    </button>
  )
}

/** The command that shows or does the same in a terminal. */
export function Command({ children }: { children: string }) {
  return (
    <div class="command">
      <code>{children}</code>
      <Copy text={children}>Copy</Copy>
    </div>
  )
}

export function InTerminal({ commands }: { commands: readonly string[] }) {
  return (
    <section>
      <h2>In a terminal</h2>
      {commands.map((command) => (
        <Command key={command}>{command}</Command>
      ))}
    </section>
  )
}

interface ConfirmProps {
  readonly children: Child
  /** The action that the second click confirms. */
  readonly sure: string
  readonly run: () => Promise<unknown>
  /** Runs at the first click. It throws Refused if the input is wrong, and nothing is asked then. */
  readonly check?: () => unknown
  readonly dangerous?: boolean
  readonly disabled?: boolean
  /** For rows of tables. */
  readonly small?: boolean
  /** There is no button for a login that may not do this. */
  readonly needs?: PageAction
}

type ConfirmStep = 'idle' | 'asking' | 'busy' | 'done'
const idle = { step: 'idle', of: '' } as const

/** The second click must not be part of a double click, and is cancelled after a pause. */
const earliestMs = 500
const latestMs = 5000

/**
 * A button that asks for confirmation in place. A refusal appears next to it. In a form, Enter in a
 * field clicks the first such button.
 */
export function Confirm(props: ConfirmProps) {
  const { children, sure, run, check, dangerous, disabled = false, small, needs = 'change' } = props
  const [{ step, of }, setState] = useState<{ step: ConfirmStep; of: Child }>(idle)
  const [refused, setRefused] = useState<Refused>()
  const asked = useRef(0)
  const button = useRef<HTMLButtonElement>(null)
  // A question or a refusal is about the values that the form had then.
  useEffect(() => {
    const form = button.current?.form
    const reset = () => {
      setRefused(undefined)
      setState((state) => (state.step === 'busy' ? state : idle))
    }
    form?.addEventListener('input', reset)
    return () => form?.removeEventListener('input', reset)
  }, [])
  useEffect(() => {
    if (step !== 'asking' && step !== 'done') return
    const timer = setTimeout(() => setState(idle), latestMs)
    return () => clearTimeout(timer)
  }, [step])
  if (!may('change') || !may(needs)) return null
  // If the page replaces the button, a confirmation for one must not apply to the other.
  const shown = of === children ? step : 'idle'
  const setStep = (next: ConfirmStep) => setState({ step: next, of: children })
  const advance = async () => {
    if (shown === 'idle') {
      check?.()
      asked.current = performance.now()
      setRefused(undefined)
      setStep('asking')
      button.current?.focus()
    } else if (shown === 'asking' && performance.now() - asked.current > earliestMs) {
      setStep('busy')
      await run()
      setStep('done')
    }
  }
  const click = () =>
    advance().catch((error) => {
      setRefused(error instanceof Refused ? error : new Refused(String(error), '', ''))
      setStep('idle')
    })
  const press = (event: KeyboardEvent) => {
    if (event.key === 'Escape') setStep('idle')
    // Holding Enter down must not answer the question that it has raised.
    if (event.key === 'Enter' && event.repeat) event.preventDefault()
  }
  const words = { idle: children, asking: sure, busy: 'Asking …', done: 'Done' }
  return (
    <span class="confirm">
      <button
        ref={button}
        type="submit"
        class={`button${small ? ' small' : ''}${dangerous ? ' bad' : ''}${shown === 'asking' ? ' sure' : ''}`}
        disabled={shown === 'busy' || (disabled && shown === 'idle')}
        onClick={click}
        onKeyDown={press}
      >
        {words[shown]}
      </button>
      {refused && (
        <span role="alert" class="refused">
          {refused.message} {refused.advice} {refused.code && <code>{refused.code}</code>}
        </span>
      )}
    </span>
  )
}

/** The first items of a list, and a button that shows the others, if there are any. */
export function useFirst<Item>(items: readonly Item[], shownMax: number) {
  const [isWhole, setWhole] = useState(false)
  const others = items.length - shownMax
  const more = others > 0 && (
    <button
      type="button"
      class="button small"
      aria-expanded={isWhole}
      onClick={() => setWhole(!isWhole)}
    >
      {isWhole ? 'Show fewer' : `Show ${count(others)} more`}
    </button>
  )
  return { shown: isWhole ? items : items.slice(0, shownMax), more }
}

export function EmptyState({ children }: { children: Child }) {
  return <div class="nothing">{children}</div>
}
