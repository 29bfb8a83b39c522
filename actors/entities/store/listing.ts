/** Reads the names in a state, for work in the background and for the operator's command. */
import type { Message, Payload, Reply } from '../../../protocol/message.ts'
import { FetchVariables, ListVariables } from '../../../protocol/state.ts'
import { CallError, type Context, type Pid } from '../../../src/runtime/index.ts'
import { ENTITY_PREFIX, isRemoved } from './record.ts'
import { stateOptions } from './storage.ts'

const PAGE_LENGTH = 10_000
const SAMPLE_LENGTH = 1_000

export interface StateAccess {
  ask<M extends Message>(message: M, body: Payload<M>): Promise<Reply<M>>
}

/** For the jobs of a host. */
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

export async function namesIn(
  state: StateAccess,
  prefix: string,
  isWanted: (name: string) => boolean = () => true,
): Promise<string[]> {
  const found: string[] = []
  for (let after = ''; ; ) {
    const { names, more } = await state.ask(ListVariables, { prefix, after, limit: PAGE_LENGTH })
    for (const name of names) if (isWanted(name)) found.push(name)
    if (!more) return found
    after = names.at(-1)!
  }
}

/** The labels in the variables `PREFIX/LABEL/...`, each with its number of variables. It skips from one to the next. */
export async function labelsIn(state: StateAccess, prefix: string): Promise<Map<string, number>> {
  const counts = new Map<string, number>()
  for (let after = ''; ; ) {
    const [name] = (await state.ask(ListVariables, { prefix, after, limit: 1 })).names
    if (name === undefined) return counts
    const [label = ''] = name.slice(prefix.length).split('/')
    const folder = { prefix: `${prefix}${label}/`, counts: true }
    const { count, names } = await state.ask(ListVariables, folder)
    counts.set(label, count ?? names.length)
    // The character after the slash. No name is equal to this, since each has a slash after its label.
    after = name.startsWith(folder.prefix) ? `${prefix}${label}0` : name
  }
}

/** The labels that no node hosts, each with about its number of entities. A removed one keeps its record for a while. */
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
