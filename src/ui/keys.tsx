/**
 * Keyboard shortcuts, which can be switched off because screen readers and speech input have their
 * own.
 */

import { flushSync, useRef, useState } from 'hono/jsx/dom'
import { Dialog } from './dialog.tsx'
import { useEffect } from './effect.ts'
import { Toggle } from './fields.tsx'
import type { PageLocation } from './location.ts'
import { href } from './location.ts'
import { store, stored } from './storage.ts'

const storedKey = 'meseta-keys'
const destinations: Readonly<Record<string, string>> = {
  o: '',
  s: 'services',
  j: 'jobs',
  f: 'frameworks',
  t: 'tasks',
  a: 'agents',
  r: 'roles',
  m: 'maintenance',
  l: 'log',
  e: 'events',
}

function areOn(): boolean {
  return stored(storedKey) !== 'off'
}

interface KeyActions {
  readonly location: PageLocation
  readonly find: () => void
  readonly help: () => void
}

export function useKeys({ location, find, help }: KeyActions): void {
  const before = useRef('')
  useEffect(() => {
    const press = (event: KeyboardEvent) => {
      const { key, target, ctrlKey, altKey, metaKey } = event
      const isTyping = (target as Element).matches('input, textarea, select, dialog *')
      if (isTyping || ctrlKey || altKey || metaKey || !areOn()) return
      const marked = document.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`)
      const isGoing = before.current === 'g'
      before.current = key
      if (isGoing && Object.hasOwn(destinations, key))
        window.location.hash = `/${destinations[key]}`
      else if (key === '/') {
        event.preventDefault()
        // At once, or the next letters would count as shortcuts.
        flushSync(find)
      } else if (key === '?') help()
      else if (key === 'u' && marked === null && location.path.length > 0)
        window.location.hash = href(...parentOf(location.path))
      else if (key === 'j' || key === 'k') moveRow(key === 'j' ? 1 : -1)
      else if (key === 'x') (target as Element).closest('tr')?.querySelector('input')?.click()
      else marked?.click()
    }
    addEventListener('keydown', press)
    return () => removeEventListener('keydown', press)
  }, [location, find, help])
}

/** A task's address is two levels below the list: its framework and its own id. */
function parentOf(path: readonly string[]): readonly string[] {
  return path[0] === 'tasks'
    ? path.slice(0, path.length > 3 ? 3 : path.length > 1 ? 1 : 0)
    : path.slice(0, -1)
}

function moveRow(step: number): void {
  const links = [...document.querySelectorAll('main tbody tr')].flatMap(
    (row) => row.querySelector('a') ?? [],
  )
  const index = links.indexOf(document.activeElement as HTMLAnchorElement)
  links[Math.max(0, Math.min(links.length - 1, index + step))]?.focus()
}

const shortcuts = [
  ['Find anything', '/'],
  ['Overview', 'g o'],
  ['Row down, up', 'j k'],
  ['Frameworks', 'g f'],
  ['Open the row', 'Enter'],
  ['Tasks', 'g t'],
  ['Select the row', 'x'],
  ['Agents', 'g a'],
  ['Up a level', 'u'],
  ['Roles', 'g r'],
  ['Follow the output', 'f'],
  ['Maintenance', 'g m'],
  ['Wrap its lines', 'w'],
  ['Log, events', 'g l e'],
  ['Services, jobs', 'g s j'],
] as const

export function KeyHelp({ close }: { close: () => void }) {
  const [on, setOn] = useState(areOn)
  const change = (next: boolean) => {
    setOn(next)
    store(storedKey, next ? null : 'off')
  }
  return (
    <Dialog label="Keys" close={close}>
      <h2>Keys</h2>
      <div class="keys">
        {shortcuts.map(([text, keys]) => (
          <div key={text}>
            <span>{text}</span>
            {keys.split(' ').map((key) => (
              <kbd key={key}>{key}</kbd>
            ))}
          </div>
        ))}
      </div>
      <footer>
        <Toggle label="Letter keys are on" look="state" checked={on} change={change} />
      </footer>
    </Dialog>
  )
}
