/** What "meseta doctor" finds. */
import type { Terminal } from '../../terminal/terminal.ts'
export interface Finding {
  /** Stable, for programs. */
  readonly check: string
  /** Of a problem with the cluster's health. */
  readonly code?: string
  readonly level: 'ok' | 'info' | 'warn' | 'bad'
  readonly what: string
  /** What to do. */
  readonly next?: string
}

export function showFinding({ level, what, next }: Finding, { out, color }: Terminal): void {
  const marks = {
    ok: color.green('ok  '),
    info: color.dim('info'),
    warn: color.yellow('warn'),
    bad: color.red('bad '),
  }
  out(`${marks[level]}  ${what}\n${next === undefined || next === '' ? '' : `      ${next}\n`}`)
}
