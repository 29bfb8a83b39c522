/**
 * Lists the names of variables in the replicated state of entities, for a node's background work
 * and for the operator's command. None of these functions starts an entity.
 */
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { FetchVariables, ListVariables } from '../../../protocol/state/index.ts'
import { CallError, type Context, type Pid } from '../../../src/runtime/index.ts'
import { ENTITY_PREFIX, isRemoved } from './record.ts'
import { stateOptions } from './storage.ts'

const PAGE_LENGTH = 10_000
/** `unhostedIn` reads at most this many records of a type. */
const SAMPLE_LENGTH = 1_000

/**
 * Requests to the replicated state as promises. A node and the operator's command each have their
 * own kind.
 */
export interface StateAccess {
  ask<M extends Message>(message: M, body: Payload<M>): Promise<Reply<M>>
}

/** The access for a host's jobs, which are async functions that run beside the host's actor. */
export function accessTo(state: Pid, cx: Context): StateAccess {
  return {
    ask: (message, body) =>
      new Promise((resolve, reject) =>
        cx.ask(state, message, body, stateOptions, (outcome) =>
          outcome.ok
            ? resolve(outcome.value)
            : reject(new CallError(outcome.error.code, outcome.error.message, '')),
        ),
      ),
  }
}

/**
 * The first wanted names with a prefix, sorted. They are read in pages, so they are not of one moment.
 */
export async function namesIn(
  state: StateAccess,
  prefix: string,
  isWanted: (name: string) => boolean = () => true,
  countMax = Number.POSITIVE_INFINITY,
): Promise<string[]> {
  const found: string[] = []
  for (let after = ''; ;) {
    const { names, more } = await state.ask(ListVariables, { prefix, after, limit: PAGE_LENGTH })
    for (const name of names) if (isWanted(name)) found.push(name)
    if (!more || found.length >= countMax) return found.slice(0, countMax)
    after = names.at(-1)!
  }
}

/**
 * The labels in the variables `PREFIX/LABEL/...`, each with its number of variables. The function
 * reads one name, lets the replicated state count that label's variables, and skips to the next
 * label. So 3 labels take 7 requests, even if they have 500,000 variables.
 * @param prefix ends with a slash
 */
export async function labelsIn(state: StateAccess, prefix: string): Promise<Map<string, number>> {
  const counts = new Map<string, number>()
  for (let after = ''; ;) {
    const [name] = (await state.ask(ListVariables, { prefix, after, limit: 1 })).names
    if (name === undefined) return counts
    const [label = ''] = name.slice(prefix.length).split('/')
    const folder = { prefix: `${prefix}${label}/`, counts: true }
    const { count } = await state.ask(ListVariables, folder)
    counts.set(label, count!)
    // `0` is the character after `/`, so `order0` sorts after every name in `order/`. No variable
    // is called `order0`, because each has a slash after its label, so the skip misses nothing.
    after = name.startsWith(folder.prefix) ? `${prefix}${label}0` : name
  }
}

/**
 * The labels that have stored entities but no node that hosts them, each with its number of
 * entities. A removed entity keeps its record for a while, and should not count. Only the first
 * 1,000 records are read to find those, so the number may be too high: of 5,000 records, with 100
 * removed among the first 1,000, the result is 4,900.
 */
export async function unhostedIn(
  state: StateAccess,
  isHosted: (label: string) => boolean,
): Promise<Map<string, number>> {
  const counts = new Map<string, number>()
  for (const [label, records] of await labelsIn(state, ENTITY_PREFIX)) {
    if (isHosted(label)) continue
    const first = { prefix: `${ENTITY_PREFIX}${label}/`, limit: SAMPLE_LENGTH }
    const { names } = await state.ask(ListVariables, first)
    const { variables } = await state.ask(FetchVariables, { names })
    const count = records - variables.filter(({ value }) => isRemoved(value)).length
    if (count > 0) counts.set(label, count)
  }
  return counts
}

export function reasonOfUnhosted(label: string, count: number): string {
  const stored = count === 1 ? '1 stored entity' : `${count} stored entities`
  return `no node hosts the type ${label}, so the timers of its ${stored} do not fire`
}
