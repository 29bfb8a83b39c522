/** Offers and needs. `needs.py` is its twin. */
import type { Offer } from '../../../protocol/v1/offer.ts'
import { Room } from '../../../src/framework/index.ts'
import { checkNeed, documentOf } from '../../../src/framework/needs.ts'
import type { Fields } from '../program.ts'
import type { Puppet } from './puppet.ts'

export function attributes(_: Puppet, { offer }: Fields) {
  return new Room(offer).attributes
}

export function lacks(_: Puppet, { offer, need }: Fields): string[] {
  const room = new Room(offer)
  return room.fits(need) ? [] : room.lacks(need)
}

export function request(_: Puppet, { need }: Fields) {
  checkNeed(need)
  return documentOf(need)
}

/** Places one task for each need, and then tells what is left of these resources. */
export function place(_: Puppet, { offer, needs, command = 'true', options, names = [] }: Fields) {
  const room = new Room(offer)
  const tasks = needs.map((need: never) => room.task(need, command, options))
  return { tasks, left: names.map((name: string) => room.left(name)) }
}

/** Wants a need, and describes the first offer. */
export async function offered(puppet: Puppet, { need, count, whole = false }: Fields) {
  const { driver } = puppet.connected
  driver.want([{ ...need, count }], { wholeOffers: whole })
  const offer = await new Promise<Offer>((resolve) => {
    puppet.takers.push((offer) => {
      driver.want([])
      driver.decline([offer], { refuse_seconds: 0 })
      resolve(offer)
      return true
    })
  })
  return { role: offer.allocation_info?.role, isCut: new Room(offer).left('mem') === need.mem }
}
