import { unpack } from '../../../../protocol/encoding/codec.ts'
import {
  Append,
  CatchUp,
  Elect,
  Initialize,
  Positions,
  Resign,
} from '../../../../protocol/log/index.ts'
import { LocateState } from '../../../../protocol/state/index.ts'
import { schedulerStateId } from '../../../../protocol/work/backups.ts'
import { CommandError } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { asNode } from '../../../cluster/nodes.ts'
import { type Replica, replicasOf, requireOneLog } from '../../../cluster/replicas.ts'
import type { Ask } from '../../../framework/asking.ts'
import { readRange } from '../../../framework/log-reading.ts'
import { pid } from '../../../runtime/index.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings, watchSettings } from '../../../settings/shared-settings.ts'
import { type Listing, printOrWatch, renderJson, renderListing } from '../../../terminal/listing.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { noun } from '../../options/command.ts'
import { memberCommands } from './members.ts'

const logSetting = {
  log: option.text('id of the log: "log" for the masters, "state-log" for states', 'ID', {
    default: 'log',
  }),
}

const nodeSetting = {
  node: option.text('node of the replica (default: the first voting one)', 'NAME'),
}

/** Completing a log before it is read or written may take a while. */
const completeMs = 60_000

const status = clusterCommand({
  name: 'status',
  summary: 'Show the status, positions and lease of each replica.',
  about:
    'A replica that is not VOTING takes part in no decision: RECOVERING ones catch up first, RETURNING ones wait ' +
    'for the others, EMPTY ones for a quorum of voters or, in a new log, for all replicas.',
  examples: [
    ['meseta log status', 'the log of the masters'],
    ['meseta log status --watch', 'refreshed every two seconds'],
  ],
  shared: { ...outputSettings, ...watchSettings },
  own: logSetting,
  run: ({ client, options, terminal }) =>
    asNode(options, (ask) =>
      printOrWatch(options, terminal, async () => {
        const replicas = await replicasOf(client, ask, options.log, { others: true })
        return renderListing(listing, replicas, options.output, terminal)
      }),
    ),
})

const listing: Listing<Replica> = {
  empty: 'No replica answered.',
  name: ({ node }) => node,
  columns: [
    { title: 'NODE', value: ({ node }) => node },
    { title: 'STATUS', value: ({ status }) => status },
    { title: 'BEGIN', value: ({ begin }) => number(begin), right: true },
    { title: 'LEARNED', value: ({ learned }) => number(learned), right: true },
    { title: 'END', value: ({ end }) => number(end), right: true },
    { title: 'PROMISED', value: ({ promised }) => number(promised), right: true },
    { title: 'LEASED TO', value: ({ holder }) => holder ?? '-' },
  ],
}

function number(value: number | undefined): string {
  return value === undefined ? '-' : String(value)
}

const read = clusterCommand({
  name: 'read',
  summary: 'Show entries of a log, by default the last ones.',
  examples: [
    ['meseta log read', 'the last 20 entries'],
    ['meseta log read --from 0 --limit 100 -o json', 'from a position on, as JSON'],
  ],
  shared: outputSettings,
  own: {
    ...logSetting,
    ...nodeSetting,
    from: option.integer('first position (default: the last --limit positions)', -1),
    limit: option.integer('maximum number of positions', 20, { minimum: 1, maximum: 100_000 }),
  },
  run: ({ client, options, terminal }) =>
    asNode(options, async (ask) => {
      const { log, from, limit } = options
      const node = options.node || (await voterOf(client, ask, log))
      const replica = pid(log, node)
      const { to: last } = await ask(replica, CatchUp, {}, completeMs)
      const { begin } = await ask(replica, Positions, {})
      const first = Math.max(begin, from < 0 ? last - limit + 1 : from)
      const end = Math.min(last, first + limit - 1)
      const entries: Entry[] = []
      for await (const part of readRange(ask, replica, { from: first, to: end }))
        for (const { position, data } of part)
          entries.push({ position, bytes: data.length, ...contentOf(data) })
      terminal.out(renderListing(entryListing, entries, options.output, terminal))
    }),
})

interface Entry {
  readonly position: number
  readonly bytes: number
  /** The entry as MessagePack, as text, or in hexadecimal digits. */
  readonly value?: unknown
  readonly text?: string
  readonly hex?: string
}

const entryListing: Listing<Entry> = {
  empty: 'There are no entries in this range.',
  name: ({ position }) => String(position),
  columns: [
    { title: 'POSITION', value: ({ position }) => String(position), right: true },
    { title: 'BYTES', value: ({ bytes }) => String(bytes), right: true },
    { title: 'ENTRY', value: (entry) => shortened(entry) },
  ],
}

const shownMax = 120

function shortened({ value, text, hex }: Entry): string {
  const whole =
    text ??
    hex ??
    renderJson(value)
      .replaceAll(/\s*\n\s*/g, ' ')
      .trim()
  return whole.length > shownMax ? `${whole.slice(0, shownMax)}...` : whole
}

function contentOf(data: Uint8Array): Pick<Entry, 'value' | 'text' | 'hex'> {
  try {
    const value = unpack(data)
    // A single byte of text is also a small number.
    if (typeof value === 'object' && value !== null) return { value }
  } catch {
    // Not MessagePack.
  }
  try {
    return { text: new TextDecoder('utf-8', { fatal: true }).decode(data) }
  } catch {
    return { hex: Buffer.from(data).toString('hex') }
  }
}

function stateText({ node, status }: Replica): string {
  return status === 'no answer' ? `${node} does not answer` : `${node} is ${status}`
}

async function voterOf(client: ClusterClient, ask: Ask, log: string): Promise<string> {
  const replicas = await replicasOf(client, ask, log)
  const present = replicas.filter(({ status }) => status !== 'no answer')
  await requireOneLog(ask, new Map(present.map(({ node }) => [node, log])), `logs called ${log}`)
  const voter = present.find(({ status }) => status === 'VOTING')
  if (voter !== undefined) return voter.node
  throw new CommandError(
    'NO_QUORUM',
    `no replica of the log ${log} is voting`,
    'To list them: meseta log status',
  )
}

const append = clusterCommand({
  name: 'append',
  operands: '<text>',
  summary: 'Append an entry to a log, and print its position.',
  about:
    'This command becomes the writer of the log, and the next append of the previous writer fails. It is refused if ' +
    'the writer holds a lease, as in the log of the masters, or if the log belongs to a state.',
  examples: [['meseta log append --log journal hello', 'in a log of your own']],
  shared: outputSettings,
  own: {
    ...logSetting,
    ...nodeSetting,
    force: option.flag(
      'append to the log of a state, although the state then refuses all requests',
    ),
  },
  run: ({ client, options, operands, terminal }) =>
    asNode(options, async (ask) => {
      const { log } = options
      const node = options.node || (await voterOf(client, ask, log))
      if (!options.force) await refuseLogOfState(ask, node, log)
      const writer = pid(`${log}-writer`, node)
      const { epoch } = await ask(writer, Elect, {}, completeMs)
      const data = new TextEncoder().encode(operands[0])
      const { position } = await ask(writer, Append, { epoch, data }, completeMs)
      await ask(writer, Resign, { epoch })
      terminal.out(options.output === 'json' ? renderJson({ position, epoch }) : `${position}\n`)
    }),
})

/** A state cannot read past an entry of another program, so only a backup would bring it back. */
async function refuseLogOfState(ask: Ask, node: string, log: string): Promise<void> {
  for (const id of ['state', schedulerStateId]) {
    const located = await ask(pid(id, node), LocateState, {}).catch((error: { code?: string }) => {
      if (error.code !== 'NO_ACTOR' && error.code !== 'NOT_UNDERSTOOD') throw error
    })
    if (located?.log === log)
      throw new CommandError(
        'CONFLICT',
        `the log ${log} belongs to a state, which would refuse all requests after this entry`,
        'Use "meseta store set" for a state, or choose a log of your own with --log.',
      )
  }
}

const init = clusterCommand({
  name: 'init',
  summary: 'Initialize a new log without automatic initialization.',
  about:
    'Makes every EMPTY replica vote with an empty log. Use it only for a new log, never for a replica that ' +
    'lost its disk, because committed entries could be lost. All replicas must be up and EMPTY.',
  examples: [['meseta log init', 'the log of the masters, started with --no-log-auto-initialize']],
  shared: outputSettings,
  own: {
    ...logSetting,
    replicas: option.integer('number of replicas of the log', 1, { minimum: 1 }),
  },
  run: ({ client, options, terminal }) =>
    asNode(options, async (ask) => {
      const { log } = options
      const found = await replicasOf(client, ask, log)
      const others = found.filter(({ status }) => status !== 'EMPTY')
      if (others.length > 0 || found.length !== options.replicas) {
        const seen = found.map(stateText).join(', ')
        throw new CommandError(
          'LOG_NOT_NEW',
          `the log ${log} was not initialized: it needs ${options.replicas} EMPTY replicas, but ${seen}`,
          'Start all replicas on empty directories, and set --replicas to their number.',
        )
      }
      const nodes = found.map(({ node }) => node)
      for (const node of nodes) await ask(pid(log, node), Initialize, {})
      terminal.out(`${nodes.join(', ')}: VOTING\n`)
    }),
})

export const logCommand = noun(
  'log',
  'Inspect the replicated logs of the cluster and of frameworks, and change their members.',
  [status, ...memberCommands, read, append, init],
)
