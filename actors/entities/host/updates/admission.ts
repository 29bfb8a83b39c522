/**
 * Fails an update whose code cannot read the stored entities, before that code has written any.
 *
 * When an update starts a node with a new program, the scheduler tells the node how many entities
 * the former code could not read. The node opens a throwaway copy of every record of its types. It
 * is not ready meanwhile, and hosts nothing. If more entities are unreadable than before, the node
 * exits, and the scheduler fails the update.
 */
import { createMachine } from 'xstate'
import { FetchVariables } from '../../../../protocol/state/index.ts'
import { UNREADABLE_MAX } from '../../../../protocol/work/entity-versions.ts'
import { child, type Pid, statechart } from '../../../../src/runtime/index.ts'
import { addressOf, ENTITY_PREFIX } from '../../store/record.ts'
import { type Loaded, loadedOf, stateOptions } from '../../store/storage.ts'
import type { IndexCheck } from '../inspection/index-check.ts'
import { TROUBLES_MAX } from '../inspection/troubles.ts'
import { RETRY_MS, Sweep, type SweepHost } from '../sweeps.ts'
import { openEntity } from '../turns/opening.ts'

/** The check lets other work run after this time, because the node's replica must keep answering. */
const SLICE_MS = 50
/**
 * The check ends after this time, and judges by the records that it has read. Slow migrations would
 * otherwise keep a service with one instance down for long. record-sweep.ts reports on the rest.
 */
const CHECK_MS_MAX = 60_000
/** The message of a refusal must fit the last lines of output that the commands show. */
const TYPES_SHOWN_MAX = 3

/** Keeps the node unready for as long as it runs. */
const unready = child({
  id: 'entities-admission',
  behaviour: statechart({
    label: 'check of stored entities',
    messages: [],
    machine: createMachine({ context: { state: {} }, tags: 'unready' }),
    handlers: {},
  }),
  args: undefined,
  restart: 'temporary',
  traced: false,
})

type AdmissionHost = SweepHost & { readonly index: IndexCheck }

export class Admission {
  readonly #host: AdmissionHost
  readonly #unreadableMax: number
  /** The child that keeps the node unready. Undefined once the node may host entities. */
  #unready: Pid | undefined
  /** By label: how many entities are unreadable, and the problem of the last one found. */
  readonly #found = new Map<string, { readonly count: number; readonly problem: string }>()
  /** When the check ends at the latest, by the monotonic clock. Set when the state first answers. */
  #untilMs: number | undefined

  constructor(host: AdmissionHost) {
    this.#host = host
    this.#unreadableMax = Number(host.cx.host.env()[UNREADABLE_MAX] ?? Number.POSITIVE_INFINITY)
    // Nodes stop counting at `TROUBLES_MAX`, so such a number cannot be compared.
    if (this.#unreadableMax < TROUBLES_MAX) this.#unready = host.cx.spawn(unready)
  }

  get isPending(): boolean {
    return this.#unready !== undefined
  }

  /** Calls `admitted` if the node may host entities. Otherwise ends the node. */
  check(admitted: () => void): void {
    if (!this.isPending) return void admitted()
    const { cx, types } = this.#host
    const conclude = () => this.#conclude(admitted)
    new Sweep(this.#host, {
      range: () => ({ prefix: ENTITY_PREFIX }),
      visit: (variables, then) => {
        this.#untilMs ??= cx.monotonic() + CHECK_MS_MAX
        const names = variables.map((variable) => variable.slice(ENTITY_PREFIX.length))
        const hosted = names.filter((name) => types.has(addressOf(name).entity))
        this.#read(hosted, () => {
          if (!this.#isLate) return then(variables.at(-1)!)
          cx.log('warn', `only some stored entities were checked within ${CHECK_MS_MAX / 1000} s`)
          conclude()
        })
      },
      completed: conclude,
    }).request()
  }

  get #isLate(): boolean {
    return this.#host.cx.monotonic() >= this.#untilMs!
  }

  /** An answer may have only the first of the records that were asked for. */
  #read(unread: readonly string[], then: () => void): void {
    if (unread.length === 0) return void then()
    const { cx, state } = this.#host
    const request = { names: unread.map((name) => ENTITY_PREFIX + name), allows_unreadable: true }
    cx.ask(state, FetchVariables, request, stateOptions, (outcome) => {
      if (!outcome.ok) return cx.after('admission', RETRY_MS, () => this.#read(unread, then))
      const { variables } = outcome.value
      const openFrom = (start: number) => {
        const untilMs = cx.monotonic() + SLICE_MS
        let next = start
        for (; next < variables.length && cx.monotonic() < untilMs; next++)
          this.#open(unread[next]!, loadedOf(variables[next]!))
        if (this.#isLate) then()
        else if (next < variables.length) cx.after('admission', 0, () => openFrom(next))
        else this.#read(unread.slice(next), then)
      }
      openFrom(0)
    })
  }

  #open(name: string, loaded: Loaded): void {
    const address = addressOf(name)
    const { instance } = openEntity(address, loaded, this.#host)
    this.#host.index.note(instance)
    const { problem } = instance
    if (problem?.code !== 'ENTITY_UNREADABLE') return
    const count = (this.#found.get(address.entity)?.count ?? 0) + 1
    this.#found.set(address.entity, { count, problem: problem.message })
  }

  #conclude(admitted: () => void): void {
    const { cx } = this.#host
    const total = [...this.#found.values()].reduce((sum, { count }) => sum + count, 0)
    if (total > this.#unreadableMax)
      return void cx.stop(cx.self, {
        kind: 'crashed',
        detail: this.#refusal(),
        fatal: true,
        lasting: true,
      })
    cx.stop(this.#unready)
    this.#unready = undefined
    admitted()
  }

  #refusal(): string {
    const max = this.#unreadableMax
    const { MESETA_SERVICE: service, MESETA_VERSION: version } = this.#host.cx.host.env()
    const lines = [...this.#found].map(
      ([label, { count, problem }]) => `${label}: ${count} unreadable. For example, ${problem}`,
    )
    return [
      `the new code cannot read some stored entities${max > 0 ? ` (unreadable before: ${max})` : ''}`,
      ...lines.slice(0, TYPES_SHOWN_MAX),
      'Raise the version of the type, and migrate its state: see docs/develop/entity-updates.md.',
      `To run this code anyway, use "meseta service revert ${service} ${version}".`,
    ].join('\n')
  }
}
