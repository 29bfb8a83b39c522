/** `meseta entity stuck`, and the commands that act on its list. */
import Type from 'typebox'
import {
  ALL_TYPES,
  noticeKinds,
  type Stuck,
  stuckKinds,
} from '../../../../protocol/entities/index.ts'
import { CommandError } from '../../../base/command-error.ts'
import { counted } from '../../../base/counted.ts'
import { jsonOf } from '../../../base/json-of.ts'
import {
  findType,
  hostedTypes,
  type Repairs,
  repairsOf,
  type StuckItem,
  type TypeNotice,
} from '../../../cluster/entities.ts'
import { type ServiceOptions, serviceSetting } from '../../../cluster/service-actors.ts'
import * as option from '../../../settings/option.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import { oneLine } from '../../../terminal/plain-text.ts'
import { command, type Invocation, type Outcome } from '../../options/command.ts'
import { reaching, shared } from './reaching.ts'
import { listSent } from './sent.ts'

const PROGRESS_MS = 2_000
const PROGRESS_ITEMS = 2_000

interface Row extends StuckItem {
  readonly service: string
  readonly repairs: Repairs
}

interface Notice extends TypeNotice {
  readonly service: string
}

interface Options extends ServiceOptions {
  readonly output: Parameters<typeof renderListing>[2]
  readonly kind?: string
  readonly message?: string
}

const kindSetting = (kinds: readonly string[]) =>
  Type.Optional(Type.Enum([...kinds], { description: 'only this kind' }))

const messageSettings = {
  ...serviceSetting,
  kind: kindSetting(['failing', 'old-mail', 'given-up']),
  // It has no empty default, so that an unset variable in a script does not select all messages.
  message: Type.Optional(
    Type.String({
      description: 'only the message with this id, from "meseta entity stuck"',
      placeholder: 'ID',
    }),
  ),
}

export const stuck = command({
  name: 'stuck',
  operands: '[type] [id]',
  summary: 'List the entities and messages that are stuck, and why.',
  about:
    'An entity can be unreadable or set aside. A timer, message or promise can keep failing. Mail can wait for another version or for room, ' +
    'and a message can be given up. With -o json, a given-up message has its body. ' +
    'Notices follow the list: messages of a type were discarded for lack of room, no node hosts its stored entities, or the state cannot read its own variables. With -o json or -o name, they go to standard error, unless --kind selects them.',
  examples: [
    ['meseta entity stuck --service shop', 'all of one service'],
    ['meseta entity stuck order --kind given-up -o json', 'with their bodies'],
    ['meseta entity stuck transfer t-17 --sent', 'its messages that wait at other entities'],
  ],
  shared,
  own: {
    ...serviceSetting,
    kind: kindSetting([...stuckKinds, ...noticeKinds]),
    sent: option.flag(
      'instead list the messages that this entity has sent, and that are not handled yet',
    ),
  },
  run: (given) =>
    given.options.sent
      ? listSent(given)
      : withStuck(given, async (rows, notices) => {
          const { options, terminal } = given
          const render = <Item>(columns: Listing<Item>, items: readonly Item[]) =>
            renderListing(columns, items, options.output, terminal)
          if (options.output === 'json' || options.output === 'name') {
            // Scripts take an empty list for good news, and a notice may stay for good.
            if (noticeKinds.some((kind) => kind === options.kind))
              return terminal.out(render(noticeListing, notices))
            for (const { type, reason } of notices) terminal.note(`${type}: ${oneLine(reason)}.`)
            return terminal.out(render(listing, rows))
          }
          const tables = notices.length > 0 ? [render(noticeListing, notices)] : []
          const isUnreadable = notices.some(({ kind }) => kind === 'unreadable-state')
          if (rows.length > 0 || !isUnreadable) tables.unshift(render(listing, rows))
          terminal.out(tables.join('\n'))
          if (given.operands.length === 2 && rows.length === 0)
            terminal.note(
              'To see the messages that it has sent, and that wait elsewhere, add --sent.',
            )
          for (const kind of [...stuckKinds, ...noticeKinds])
            if ([...rows, ...notices].some((row) => row.kind === kind))
              terminal.note(`${kind}: ${nextSteps[kind]}`)
        }),
})

export const retry = command({
  name: 'retry',
  operands: '<type> [id]',
  summary: 'Deliver given-up messages again, and retry at once what fails or waits.',
  about:
    'What fails again returns to "meseta entity stuck". Exits with 3 if there is nothing to retry.',
  examples: [
    ['meseta entity retry invoice', 'for all invoices, after an update has corrected them'],
  ],
  shared,
  own: messageSettings,
  run: (given) =>
    withStuck(given, async (all) => {
      const rows = all.filter(
        ({ kind, message }) =>
          kind === 'failing' || (kind !== 'set-aside' && message !== undefined),
      )
      const progress = progressOf(given, 'retrying', rows.length)
      await repair(rows, 'there is nothing to retry', (repairs, own) =>
        repairs.retry(own, progress),
      )
      report(given, rows, `retrying ${counted(rows.length, 'item')}`)
    }),
})

export const discard = command({
  name: 'discard',
  operands: '<type> [id]',
  summary: 'Delete stuck messages for good.',
  about:
    'Without --kind or --message, it deletes only given-up messages. Exits with 3 if there is nothing to discard.',
  examples: [
    ['meseta entity discard invoice', 'the given-up messages of all invoices'],
    ['meseta entity discard invoice i-7 --message 5d41402a', 'the messages behind it go on'],
  ],
  shared,
  own: messageSettings,
  run: (given) =>
    withStuck(given, async (all) => {
      const isChosen = (given.options.kind ?? given.options.message) !== undefined
      const rows = all.filter(({ kind, message }) => (isChosen ? message : kind === 'given-up'))
      const none = isChosen
        ? 'there is no such message'
        : 'there are no given-up messages; choose others with --kind or --message'
      const progress = progressOf(given, 'discarded', rows.length)
      await repair(rows, none, (repairs, own) => repairs.discard(own, progress))
      report(given, rows, `discarded ${counted(rows.length, 'message')}`)
    }),
})

export const resume = command({
  name: 'resume',
  operands: '<type> <id>',
  summary: 'Resume an entity that is set aside.',
  about:
    'If the cause remains, it hangs or ends its nodes again. Exits with 3 if it is not set aside.',
  examples: [['meseta entity resume lot vase', 'a new version of the service also resumes it']],
  shared,
  own: serviceSetting,
  run: (given) =>
    withStuck(given, async (all) => {
      const name = given.operands.join('/')
      const rows = all.filter(({ kind }) => kind === 'set-aside')
      await repair(rows, `${name} is not set aside`, (repairs, own) => repairs.resume(own[0]!.to))
      report(given, rows, `resumed ${name}`)
    }),
})

function withStuck(
  { options, operands: [type, id], terminal }: Invocation<Options>,
  use: (rows: readonly Row[], notices: readonly Notice[]) => Outcome,
): Outcome {
  const matches = ({ to, kind, message }: Omit<Stuck, 'reason'>) =>
    (type ?? to.entity) === to.entity &&
    (id ?? to.id) === to.id &&
    (options.kind ?? kind) === kind &&
    (options.message ?? message) === message
  const isWanted = (notice: TypeNotice) =>
    [ALL_TYPES, type ?? notice.type].includes(notice.type) &&
    (options.kind ?? notice.kind) === notice.kind
  return reaching(options, async (reach) => {
    const all = await hostedTypes(reach)
    const find = (label: string) => findType(reach, label, terminal.env.MESETA_SERVICE)
    // After a revert, mail may wait for a type that no node hosts.
    const isHosted = all.some((each) => each.type === type)
    const chosen = type !== undefined && isHosted ? [await find(type)] : all
    const rows: Row[] = []
    const notices: Notice[] = []
    for (const service of new Set(chosen.map((each) => each.service))) {
      const repairs = await repairsOf(
        reach,
        all.filter((each) => each.service === service),
      )
      const { items, gaps } = await repairs.list(matches)
      for (const gap of gaps) terminal.note(`The list may be incomplete: ${oneLine(gap)}.`)
      for (const item of items.filter(matches)) rows.push({ ...item, service, repairs })
      for (const notice of id === undefined ? await repairs.notices() : [])
        if (isWanted(notice)) notices.push({ ...notice, service })
    }
    // This reports a mistyped name.
    const isKnown = isHosted || rows.length > 0 || notices.some((notice) => notice.type === type)
    if (type !== undefined && !isKnown) await find(type)
    const keyOf = ({ service, to }: Row) => `${service} ${to.entity} ${to.id}`
    return use(
      rows.sort((a, b) => keyOf(a).localeCompare(keyOf(b))),
      notices,
    )
  })
}

/** @throws CommandError NOT_FOUND with the text `none`, if there are no rows */
async function repair(
  rows: readonly Row[],
  none: string,
  act: (repairs: Repairs, own: readonly Row[]) => Promise<void>,
): Promise<void> {
  if (rows.length === 0)
    throw new CommandError('NOT_FOUND', none, 'To see what is stuck: meseta entity stuck')
  for (const repairs of new Set(rows.map((row) => row.repairs)))
    await act(
      repairs,
      rows.filter((row) => row.repairs === repairs),
    )
}

/** Tells on standard error how far a long repair has got. */
function progressOf({ terminal }: Invocation<Options>, verb: string, total: number) {
  let done = 0
  let saidMs = performance.now()
  return (count: number) => {
    // A large repair that ends soon shows some progress too.
    const isStep = Math.floor((done + count) / PROGRESS_ITEMS) > Math.floor(done / PROGRESS_ITEMS)
    done += count
    if (done >= total || !(isStep || performance.now() - saidMs >= PROGRESS_MS)) return
    saidMs = performance.now()
    terminal.note(`${verb} ${done} of ${total}`)
  }
}

function report(
  { options, terminal }: Invocation<Options>,
  rows: readonly Row[],
  text: string,
): void {
  const isListed = options.output === 'json' || options.output === 'name'
  terminal.out(isListed ? renderListing(listing, rows, options.output, terminal) : `${text}\n`)
}

const nextSteps: Readonly<Record<StuckItem['kind'] | Notice['kind'], string>> = {
  unreadable: 'update the service to a version that can read or migrate it.',
  'set-aside':
    'update the service with corrected code, or use "meseta entity resume". If it lists a message, first use "meseta entity discard" with --message.',
  failing: 'correct the cause, then use "meseta entity retry".',
  'old-mail': 'update the service or make room, or use "meseta entity discard" with --message.',
  'given-up': 'use "meseta entity retry" or "meseta entity discard".',
  discarded:
    'those messages are gone. To keep later ones, retry or discard given-up messages sooner, or set keepGivenUp: true for the type.',
  unhosted:
    'if its label has changed, change it back. If the type is no longer needed, host it once more and remove its entities.',
  'unreadable-state':
    'for lost values, discard the listed messages, remove the listed entities, and use "meseta store" for other variables. Otherwise follow the reason.',
}

const noticeListing: Listing<Notice> = {
  empty: 'Nothing is stuck.',
  name: ({ type }) => type,
  document: ({ service, type, kind, count, reason }) => ({ service, type, kind, count, reason }),
  columns: [
    { title: 'SERVICE', value: ({ service }) => service },
    { title: 'TYPE', value: ({ type }) => type },
    { title: 'KIND', value: ({ kind }) => kind },
    { title: 'COUNT', value: ({ count }) => String(count), right: true },
    { title: 'WHY', value: ({ reason }) => oneLine(reason) },
  ],
}

const listing: Listing<Row> = {
  empty: 'Nothing is stuck.',
  name: ({ to }) => `${to.entity}/${to.id}`,
  document: ({ service, to, kind, reason, since_ms, message, event }) => ({
    service,
    type: to.entity,
    id: to.id,
    kind,
    reason,
    since_ms,
    message,
    event: jsonOf(event),
  }),
  columns: [
    { title: 'SERVICE', value: ({ service }) => service },
    { title: 'TYPE', value: ({ to }) => to.entity },
    { title: 'ID', value: ({ to }) => to.id },
    { title: 'KIND', value: ({ kind }) => kind },
    { title: 'MESSAGE', value: ({ message }) => message ?? '-' },
    {
      title: 'SINCE',
      value: ({ since_ms }) => (since_ms ? new Date(since_ms).toJSON() : '-'),
      wide: true,
    },
    { title: 'WHY', value: ({ reason }) => oneLine(reason) },
  ],
}
