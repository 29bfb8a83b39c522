/** Draws the plans in which lower classes fill a role's room for ever, so that higher ones must preempt. */
import type { Random } from '../../../src/runtime/ports.ts'
import { pick, several } from '../chance.ts'
import { type Amounts, endlessS, type Host, type QueuePlan, type Role, type Work } from './plan.ts'

/** Three minutes of waiting, the slowest victim, and time for a kill too many. */
const endS = 360

export function drawClassesPlan(draw: Random): QueuePlan {
  const gpus = pick(draw, [0, 0, 2])
  const hosts = several(
    pick(draw, [1, 2, 2, 3]),
    (index): Host => ({
      name: `a${index + 1}`,
      size: { cpus: pick(draw, [4, 4, 6]), mem: 4096, gpus },
      model: 'new',
    }),
  )
  const cpus = hosts.reduce((sum, { size }) => sum + size.cpus, 0)
  const plain: Role = { name: 'lab', weight: 1, guarantee: {}, limit: {} }
  const lab = { ...plain, ...pick(draw, [{}, {}, { limit: { cpus: Math.ceil(cpus * 0.6) } }]) }
  const shop = { ...plain, name: 'shop', ...(draw.int(6) === 0 && { guarantee: { cpus: 1 } }) }
  const sizeOf = (cpus: readonly number[]): Amounts => ({
    cpus: pick(draw, cpus),
    mem: pick(draw, [64, 64, 64, 1024, 2048]),
    gpus: gpus > 0 ? pick(draw, [0, 0, 1]) : 0,
  })
  const workOf = (name: string, size: Amounts, counts: readonly number[]) => {
    const kind = pick(draw, ['job', 'job', 'service', 'gang'] as const)
    const count = kind === 'gang' ? pick(draw, [2, 2, 3]) : pick(draw, counts)
    return { name, kind, size, count, role: 'lab', owner: 'ann', runS: endlessS }
  }
  const low: Work[] = []
  for (let used = 0; used < (lab.limit.cpus ?? cpus);) {
    const work = workOf('low', sizeOf([1, 1, 1, 2, 3]), [1, 1, 2])
    const savingS = pick(draw, [0, 0, 20, 100])
    const rank = pick(draw, ['spare', 'spare', 'normal'] as const)
    low.push({ ...work, class: rank, atS: low.length, ...(savingS > 0 && { savingS }) })
    used += work.count * work.size.cpus
  }
  const high = several(
    pick(draw, [1, 1, 2, 3]),
    (): Work => ({
      ...workOf('high', sizeOf([1, 1, 2, 4]), [1, 1, 2, 3]),
      class: pick(draw, ['preferred', 'preferred', 'normal'] as const),
      atS: pick(draw, [20, 20, 30]),
    }),
  )
  // With the smaller share, it is first in the queue for the room of each victim.
  const rivals = several(draw.int(3) === 0 ? 1 : 0, (): Work => {
    const work = workOf('rival', sizeOf([1]), [1, 2])
    return { ...work, kind: 'job', role: 'shop', class: 'normal', atS: 25 }
  })
  const work = [...low, ...high, ...rivals]
    .sort((a, b) => a.atS - b.atS)
    .map((each, index) => ({ ...each, name: `${each.name}${index + 1}` }))
  const timing = draw.int(1_000_000)
  const isWatched = draw.next() < 0.8
  return { timing, hosts, roles: [lab, shop], work, preemption: 'off', isWatched, endS }
}
