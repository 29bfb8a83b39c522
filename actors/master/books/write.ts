/**
 * Write access to the fields that state.ts declares read-only. Only files in this folder may import
 * this one (test/unit/tidy.test.ts), so every change of the books is made by a transition.
 */

import type { LRUCache } from 'lru-cache'
import type { Share } from '../../../protocol/allocator/index.ts'
import type { DroppedCall } from '../../../protocol/scheduler/dropped-calls.ts'
import type {
  ExecutorInfo,
  Operation as OperationDocument,
  Task as TaskDocument,
} from '../../../protocol/v1/index.ts'
import type { Chain } from '../../../src/base/chain.ts'
import type { FairMap } from '../../../src/base/fair.ts'
import type { Pid } from '../../../src/runtime/index.ts'
import type {
  Agent,
  CompletedFramework,
  Framework,
  InverseOffer,
  MasterState,
  Notice,
  Offer,
  OfferBatch,
  Offers,
  Operation,
  TakenOffer,
  Task,
  Transition,
} from './state.ts'

type Writable<Entry> = { -readonly [Field in keyof Entry]: Entry[Field] }

export interface OpenAgent extends Writable<Agent> {
  tasks: Set<Task>
  executors: ReadonlyMap<string, Map<string, ExecutorInfo>>
  offers: Chain<Offer>
}

export interface OpenFramework extends Writable<Framework> {
  tasks: Map<string, Task>
  unreachable: FairMap<string, Task>
  completed: FairMap<Task, Task>
  acknowledged: Map<string, Task>
  operations: Map<string, Operation>
  drops: { count: number; latest: Map<string, DroppedCall> }
  offers: Chain<Offer>
}

export interface OpenOffers extends Offers {
  /** An id that no offer will have. */
  reserveId(): string
  /** For the field `offers` of an agent or a framework, which the table then keeps. */
  newList(): Chain<Offer>
  add(batch: OfferBatch, createdMs: number): void
  /** Marks an outstanding exclusive offer as lent. */
  lend(offer: Offer): void
  /**
   * Ends the framework's offers among `count` consecutive ones, and appends their shares to `taken`.
   * Returns when the oldest of them was made, or Infinity.
   */
  take(framework: Framework, first: number, count: number, taken: Share[]): number
}

export interface OpenState extends Writable<MasterState> {
  agents: Map<string, Agent>
  agentsBySlot: Array<Agent | undefined>
  freeSlots: number[]
  agentsByPid: Map<Pid, Agent>
  agentsByName: Map<Pid, Agent>
  silent: LRUCache<string, string>
  accepted: LRUCache<string, true>
  taken: LRUCache<string, TakenOffer>
  transitions: Map<string, Transition>
  frameworks: Map<string, Framework>
  completedFrameworks: FairMap<string, CompletedFramework>
  offers: OpenOffers
  inverseOffers: Map<string, InverseOffer>
  notices: Map<string, Notice>
  counters: Map<string, number>
  nextAgent: number
  nextFramework: number
  nextStream: number
}

/** The same entry, for writing. */
export function open(entry: MasterState): OpenState
export function open(entry: Framework): OpenFramework
export function open(entry: Agent): OpenAgent
export function open(entry: Task): TaskDocument
export function open(entry: Operation): OperationDocument
export function open(entry: object): object {
  return entry
}
