/**
 * The money of a world. A mint sends numbered coins to purses, which pass them on to a vault. Purses are frozen, break,
 * close and are removed meanwhile, so coins are deferred, fail, come late, and are given up.
 */
import Type from 'typebox'
import { setup } from 'xstate'
import { type EntityContext, type EntityInput, entity } from '../../../actors/entities/index.ts'
import { message } from '../../../protocol/schemas/message.ts'
import type { Finding } from './findings.ts'

export const PURSES = ['p0', 'p1', 'p2']
const COINS_PER_PURSE = 4
const KEEP_FINISHED_MS = 3_000

const Op = Type.Object({ op: Type.String() })
export const Pay = message('PAY', 'Sends coins to each purse.', Op)
const Open = message('OPEN', 'Passes coins on again.', Op)
const Freeze = message('FREEZE', 'Defers coins.', Op)
const Break = message('BREAK', 'Throws at each coin.', Op)
const Close = message('CLOSE', 'Finishes.', Op)
const Coin = message('COIN', 'Is worth one.', Type.Object({ number: Type.Integer() }))
export const purseRequests = [Open, Freeze, Break, Close, Close, 'remove'] as const

export function moneyTypes(turn: () => void) {
  const mint = entity({
    label: 'mint',
    messages: [Pay],
    init: () => ({ minted: 0 }),
    handlers: {
      PAY(state, _body, cx) {
        for (let round = 0; round < COINS_PER_PURSE; round++)
          for (const id of PURSES)
            cx.send({ entity: 'purse', id }, Coin, { number: state.minted++ })
      },
    },
  })
  const vault = entity({
    label: 'vault',
    messages: [Coin],
    init: () => ({ coins: [] as number[] }),
    handlers: { COIN: ({ coins }, { number }) => void coins.push(number) },
  })
  const purse = entity({
    label: 'purse',
    messages: [Open, Freeze, Break, Close, Coin],
    keepFinishedMs: KEEP_FINISHED_MS,
    machine: setup({
      types: {} as {
        input: EntityInput
        context: { cx: EntityContext }
        events: { type: 'OPEN' | 'FREEZE' | 'BREAK' | 'CLOSE' | 'COIN'; body: { number: number } }
      },
      actions: {
        pass({ context, event }) {
          turn()
          context.cx.send({ entity: 'vault', id: 'main' }, Coin, event.body)
        },
        fail() {
          throw new Error('on purpose')
        },
      },
    }).createMachine({
      context: ({ input: { cx } }) => ({ cx }),
      initial: 'open',
      on: { OPEN: '.open', FREEZE: '.frozen', BREAK: '.broken', CLOSE: '.closed' },
      states: {
        open: { on: { COIN: { actions: 'pass' } } },
        frozen: { meta: { defers: ['COIN'] } },
        broken: { on: { COIN: { actions: 'fail' } } },
        // A final state runs no action, so these coins must be given up.
        closed: { type: 'final', on: { COIN: { actions: 'pass' } } },
      },
    }),
  })
  return { mint, vault, purse }
}

/** Where the coins are, once no purse is left. */
export interface Money {
  readonly minted: number
  readonly inVault: readonly number[]
  readonly givenUp: readonly number[]
  readonly discarded: number
}

/** @param hasRoom the state can hold all coins */
export function* checkMoney(money: Money, hasRoom: boolean): Generator<Finding> {
  const { minted, inVault, givenUp, discarded } = money
  const found = [...inVault, ...givenUp]
  const places = `${inVault.length} in the vault, ${givenUp.length} given up and ${discarded} discarded`
  if (new Set(found).size < found.length) yield ['conservation', `a coin exists twice: ${places}`]
  if (found.length + discarded !== minted)
    yield ['conservation', `of ${minted} coins, there are ${places}`]
  if (hasRoom && discarded > 0)
    yield ['conservation', `${discarded} coins were discarded, although the state had room`]
}
