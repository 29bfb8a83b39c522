/** Lists what is stuck in a service, and retries, discards or resumes it. It runs in the operator's command. */
import { pack } from '../../../protocol/codec.ts'
import {
  DISCARD,
  type EntityAddress,
  ListStuck,
  RETRY,
  RefreshStuck,
  type Stuck,
} from '../../../protocol/entities.ts'
import {
  CommitVariables,
  FetchVariable,
  FetchVariables,
  NAMES_MAX,
} from '../../../protocol/state.ts'
import type { Repairs, ServiceAccess, StuckItem } from '../../../src/cluster/entities.ts'
import type { MessageEvent } from '../define/messages.ts'
import { CRASHES, decodeCrashes } from '../host/crashes.ts'
import { decodeData } from '../store/data.ts'
import { decodeGivenUp, GIVEN_UP_PREFIX, parseGivenUp } from '../store/given-up.ts'
import { MAIL_PREFIX, mailName, messageIdOf, nameOf } from '../store/record.ts'

export function repairsOf(service: ServiceAccess): Repairs {
  // A node that misses this notices the change within a minute.
  const refresh = () =>
    Promise.allSettled(service.nodes.map((node) => service.askHost(node, RefreshStuck, {})))
  return {
    list: () => list(service),
    retry: (items) => retry(service, items).finally(refresh),
    discard: (items) => discard(service, items).finally(refresh),
    resume: (address) => resume(service, address).finally(refresh),
  }
}

async function list(service: ServiceAccess): ReturnType<Repairs['list']> {
  const items: StuckItem[] = []
  const gaps: string[] = []
  for (const node of service.nodes) {
    try {
      for (let offset = 0, more = true; more; ) {
        const page = await service.askHost(node, ListStuck, { offset })
        if (offset === 0 && page.is_checking) gaps.push(`${node} is still checking its entities`)
        items.push(...page.stuck)
        offset += page.stuck.length
        more = page.more
      }
    } catch (error) {
      const { code, message } = error as Error & { code?: string }
      gaps.push(code === 'NOT_UNDERSTOOD' ? `${node} runs an older release` : `${node}: ${message}`)
    }
  }
  const unread = await service.state.names(GIVEN_UP_PREFIX)
  while (unread.length > 0) {
    const { variables } = await service.state.ask(FetchVariables, {
      names: unread.slice(0, NAMES_MAX),
    })
    for (const [index, variable] of unread.splice(0, variables.length).entries()) {
      const { value } = variables[index]!
      if (value !== undefined) items.push(givenUpItem(variable, value))
    }
  }
  return { items: await withFatalMail(service, items), gaps }
}

/** Adds to each entity that is set aside the mail that has caused it, if that still waits. */
async function withFatalMail({ state }: ServiceAccess, items: StuckItem[]): Promise<StuckItem[]> {
  if (!items.some(({ kind }) => kind === 'set-aside')) return items
  const crashes = decodeCrashes((await state.ask(FetchVariable, { name: CRASHES })).value)
  const completed = [...items]
  for (const [index, item] of items.entries()) {
    if (item.kind !== 'set-aside') continue
    const crash = crashes.find(
      ({ entity, at_ms }) => at_ms === item.since_ms && entity === nameOf(item.to),
    )
    if (crash === undefined || !crash.work.startsWith(MAIL_PREFIX)) continue
    const variable = crash.work
    const { value } = await state.ask(FetchVariable, { name: variable })
    if (value === undefined) continue
    const { type, body, from } = decodeData(value) as MessageEvent
    const event = { type, body, from }
    completed[index] = { ...item, message: messageIdOf(variable), variable, event }
  }
  return completed
}

function givenUpItem(variable: string, value: Uint8Array): StuckItem {
  const { to, stamp } = parseGivenUp(variable)
  const { event, reason } = decodeGivenUp(value)
  const { type, body, from } = decodeData(event) as MessageEvent
  return {
    to,
    kind: 'given-up',
    reason,
    since_ms: Math.floor(stamp / 1000),
    message: messageIdOf(variable),
    variable,
    event: { type, body, from },
  }
}

/** One after another, so that the messages arrive in the order in which they were given up. */
async function retry({ state, askEntity }: ServiceAccess, items: readonly Stuck[]): Promise<void> {
  const asked = new Set<string>()
  for (const { to, kind, variable: name } of items) {
    if (kind !== 'given-up' || name === undefined) {
      if (!asked.has(nameOf(to))) await askEntity(to, RETRY, null)
      asked.add(nameOf(to))
      continue
    }
    const { version, value } = await state.ask(FetchVariable, { name })
    if (value === undefined) continue
    const { stamp, unique } = parseGivenUp(name)
    const mail = { name: mailName(to, stamp, unique), value: decodeGivenUp(value).event }
    // After a conflict, somebody else has retried or discarded it.
    await state.ask(CommitVariables, {
      expect: [{ name, version }],
      store: [mail],
      expunge: [name],
    })
  }
}

async function discard(
  { state, askEntity }: ServiceAccess,
  items: readonly Stuck[],
): Promise<void> {
  const names = items.flatMap(({ variable }) => variable ?? [])
  while (names.length > 0) await state.ask(CommitVariables, { expunge: names.splice(0, NAMES_MAX) })
  for (const { to, message, variable } of items)
    if (variable === undefined) await askEntity(to, DISCARD, message)
}

async function resume({ state }: ServiceAccess, address: EntityAddress): Promise<void> {
  for (;;) {
    const { version, value } = await state.ask(FetchVariable, { name: CRASHES })
    const crashes = decodeCrashes(value)
    const others = crashes.filter(({ entity }) => entity !== nameOf(address))
    if (others.length === crashes.length) return
    const store = [{ name: CRASHES, value: pack(others) }]
    await state.ask(CommitVariables, { expect: [{ name: CRASHES, version }], store })
  }
}
