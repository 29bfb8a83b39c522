/** What a campaign must meet for its rules to mean anything. */
import type { History } from './history.ts'

export function situationsOf({ tasks, looks }: History): Map<string, number> {
  const entries = looks.flatMap((look) => look.entries)
  const codes = [
    'HOLDS_RESOURCES',
    'QUEUED_BEHIND',
    'QUOTA_REACHED',
    'FITS_NOWHERE',
    'NO_ROOM',
    'PREEMPTS',
  ]
  const said = (code: string) =>
    entries.filter(({ reasons }) => reasons.some((each) => each.code === code)).length
  const ended = (how: string) => tasks.filter(({ end }) => end === how).length
  return new Map([
    ['a task starts', tasks.length],
    ['a gang starts', tasks.filter(({ work }) => work.kind === 'gang').length],
    ['a task is killed', ended('killed')],
    ['a slow task is killed', tasks.filter(({ toldS }) => toldS !== undefined).length],
    [
      'a gang is killed',
      tasks.filter(({ work, end }) => work.kind === 'gang' && end === 'killed').length,
    ],
    ['an instance crashes', ended('crashed')],
    ['an instance is replaced', ended('replaced')],
    ['the queue shows a time', entries.filter(({ startsByS }) => startsByS !== undefined).length],
    ...codes.map((code) => [`the queue says ${code}`, said(code)] as const),
  ])
}
