/**
 * Keeps text from users from steering the terminal. Every command gets a terminal that escapes the
 * control characters in all strings. Only bytes, which are the output of tasks, pass unchanged.
 *
 * The command's own codes, such as colours, are part of the same strings. They carry a mark that
 * differs in each process, so no name or message can have it.
 */
import { escapeControls } from '../base/control-characters.ts'
import type { Terminal } from './terminal.ts'

const mark = `<${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}>`
const code = '\\u001b\\[[\\d;]*[A-Za-z]|\\r'
const codes = new RegExp(code, 'g')
const markedCodes = new RegExp(`${mark}(${code})`, 'g')

/** Marks the command's own codes, such as those that move the cursor. Never give it text from users. */
export function ownCodes(text: string): string {
  return text.replace(codes, (each) => mark + each)
}

/** What the terminal gets: the command's own codes, and text without control characters. */
export function printable(text: string): string {
  return text
    .split(markedCodes)
    .map((part, index) => (index % 2 === 1 ? part : escapeControls(part)))
    .join('')
}

/** The number of characters that the terminal shows. */
export function widthOf(text: string): number {
  // A large table has a hundred thousand such cells.
  if (/^[ -~]*$/.test(text)) return text.length
  return [...escapeControls(text.replace(markedCodes, ''))].length
}

/** For rows and events, where a line break would look like another one. */
export function oneLine(text: string): string {
  if (!/[\n\t]/.test(text)) return escapeUnmarked(text)
  return escapeUnmarked(text.replace(/\s+/g, (blanks) => (/[\n\t]/.test(blanks) ? ' ' : blanks)))
}

function escapeUnmarked(text: string): string {
  return text.includes(mark) ? ownCodes(printable(text)) : escapeControls(text)
}

export function plainTextTerminal(terminal: Terminal): Terminal {
  const { ask, color } = terminal
  const safe = (text: string | Uint8Array) => (typeof text === 'string' ? printable(text) : text)
  const marking = Object.entries(color).map(([name, paint]) => [
    name,
    typeof paint === 'function' ? (text: unknown) => ownCodes(paint(printable(`${text}`))) : paint,
  ])
  return {
    ...terminal,
    out: (text) => terminal.out(safe(text)),
    err: (text) => terminal.err(safe(text)),
    note: (line) => terminal.note(printable(line)),
    ...(ask && { ask: (question: string) => ask(printable(question)) }),
    color: color.isColorSupported ? Object.fromEntries(marking) : color,
  }
}
