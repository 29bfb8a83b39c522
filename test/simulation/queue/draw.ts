/**
 * Turns a seed into a plan. Each plan has only some of the features, so that the others meet often.
 * A task costs far more CPU time than a second does, so the hosts are few and the tasks not very short.
 */
import { stream } from '../../../src/adapters/index.ts'
import type { Random } from '../../../src/runtime/ports.ts'
import { pick, several } from '../chance.ts'
import { drawHealthyIoMs } from '../io-time.ts'
import { drawClassesPlan } from './draw-classes.ts'
import { type Amounts, endlessS, type Host, type QueuePlan, type Role, type Work } from './plan.ts'

/** The chance of each, in the plans that have the most. */
const features = {
  roles: 0.9,
  arrays: 0.4,
  gangs: 0.4,
  services: 0.5,
  frameworks: 0.35,
  classes: 0.35,
  owners: 0.4,
  timeLimits: 0.5,
  gpus: 0.4,
  memory: 0.2,
  models: 0.2,
  guarantees: 0.3,
  limits: 0.3,
  weights: 0.2,
  preemption: 0.2,
}

type Feature = keyof typeof features

/** Features that decide the order only together. Each plan has one of these, beside those that it draws. */
const themes: ReadonlyArray<readonly Feature[]> = [
  ['roles', 'timeLimits'],
  ['gangs', 'timeLimits'],
  ['classes', 'timeLimits'],
  ['frameworks', 'services'],
  ['roles', 'gpus'],
  ['arrays', 'owners', 'services'],
  ['arrays', 'roles', 'classes'],
  ['arrays', 'roles', 'gpus', 'guarantees'],
  ['arrays', 'roles', 'frameworks', 'models'],
  ['arrays', 'roles', 'limits'],
  ['roles', 'preemption', 'guarantees'],
]

/** Of the plans in which a higher class must preempt. */
const classesChance = 0.2

const hostMem = 4096
const arrayTasks = 100
/** A task of a higher class preempts after three minutes. */
const endS = 320

export function drawQueuePlan(seed: string): QueuePlan {
  const draw = stream(seed, 'plan')
  const isAboutClasses = stream(seed, 'classes').next() < classesChance
  const plan = isAboutClasses ? drawClassesPlan(draw) : new Drawing(draw).plan()
  return { ...plan, ioMs: drawHealthyIoMs(seed) }
}

class Drawing {
  readonly #draw: Random
  readonly #has: ReadonlySet<string>
  readonly #hosts: readonly Host[]
  readonly #roles: readonly Role[]

  constructor(draw: Random) {
    this.#draw = draw
    const variety = pick(draw, [0.1, 0.5, 1])
    const drawn = Object.entries(features).filter(([, chance]) => draw.next() < chance * variety)
    this.#has = new Set([...pick(draw, themes), ...drawn.map(([name]) => name)])
    this.#hosts = this.#drawHosts()
    this.#roles = this.#drawRoles()
  }

  /** Small work comes first, and large work waits for it. More small work then tries to pass. */
  plan(): QueuePlan {
    const draw = this.#draw
    const hosts = this.#hosts.length
    const arrays = this.#maybe('arrays') ? pick(draw, [1, 1, 2]) : 0
    const services = several(this.#maybe('services') ? pick(draw, [1, 1, 2]) : 0, (index) =>
      this.#service(index === 0 && draw.int(4) > 0),
    )
    const residentCpus = services[0]?.atS === 0 ? services[0].size.cpus * services[0].count : 0
    const work = [
      ...services,
      ...several(arrays, () => this.#array(arrayTasks / arrays)),
      ...several(arrays > 0 ? draw.int(2) : hosts + draw.int(hosts), () =>
        this.#small(0, arrays > 0 ? [25, 60, endlessS] : [60, 60, 90, endlessS]),
      ),
      ...several(pick(draw, [1, 1, 2, 3]), () => this.#large(residentCpus)),
      ...several(arrays > 0 ? 0 : hosts, () => this.#small(20 + draw.int(20), [5, endlessS])),
      ...several(arrays > 0 ? draw.int(3) : 2 + draw.int(2 + hosts), () =>
        this.#small(40 + draw.int(70), [5, 5, 25, 90, endlessS]),
      ),
    ]
    return {
      timing: draw.int(1_000_000),
      hosts: this.#hosts,
      roles: this.#roles,
      work: work
        .sort((a, b) => a.atS - b.atS)
        .map((each, index) => ({ ...each, name: `${each.name}${index + 1}` })),
      preemption: this.#maybe('preemption') ? pick(draw, ['guarantees', 'shares'] as const) : 'off',
      isWatched: draw.next() < 0.8,
      endS,
    }
  }

  #maybe(feature: Feature, chance = 1): boolean {
    return this.#has.has(feature) && this.#draw.next() < chance
  }

  #drawHosts(): Host[] {
    const draw = this.#draw
    const count = pick(draw, [1, 1, 2, 2, 3])
    // The masters compare numbers and texts in different ways.
    const models = pick(draw, [
      ['24', '80'],
      ['old', 'new'],
    ])
    return several(count, (index) => ({
      name: `a${index + 1}`,
      size: {
        cpus: count < 3 ? pick(draw, [4, 4, 4, 8]) : 4,
        mem: hostMem,
        gpus: this.#maybe('gpus', index === 0 ? 1 : 0.4) ? pick(draw, [2, 4, 4]) : 0,
      },
      model: models[index % 2]!,
    }))
  }

  /** All guarantees together fit into the cluster. */
  #drawRoles(): Role[] {
    const draw = this.#draw
    const names = ['lab', 'shop', 'ops'].slice(0, this.#maybe('roles') ? pick(draw, [2, 2, 3]) : 1)
    const total = (name: keyof Amounts) =>
      this.#hosts.reduce((sum, { size }) => sum + size[name], 0)
    return names.map((name) => {
      const resource = this.#maybe('gpus', 0.6) ? 'gpus' : 'cpus'
      const part = Math.floor(total(resource) / Math.max(2, names.length))
      const least = part > 0 && this.#maybe('guarantees', 0.5) ? 1 + draw.int(part) : 0
      const most = Math.max(least, Math.ceil(total(resource) * pick(draw, [0.4, 0.5, 0.75])))
      return {
        name,
        weight: this.#maybe('weights', 0.5) ? 2 : 1,
        guarantee: least > 0 ? { [resource]: least } : {},
        limit: this.#maybe('limits', 0.6) ? { [resource]: most } : {},
      }
    })
  }

  #array(count: number): Work {
    const draw = this.#draw
    const kind = this.#maybe('frameworks', 0.4) ? 'framework' : 'job'
    const fields = { count, atS: pick(draw, [0, 0, draw.int(60)]), runS: pick(draw, [12, 16, 20]) }
    return this.#work('array', kind, this.#smallSize(), fields)
  }

  #small(atS: number, runTimes: readonly number[]): Work {
    const fields = { count: 1, atS, runS: pick(this.#draw, runTimes) }
    return this.#work('small', 'job', this.#smallSize(), fields)
  }

  /** @param residentCpus those of a service, beside which it should fit */
  #large(residentCpus: number): Work {
    const draw = this.#draw
    const size = this.#largeSize(residentCpus)
    const fields = { count: 1, atS: 3 + draw.int(12), runS: pick(draw, [10, 30, endlessS]) }
    if (this.#maybe('gangs', 0.7)) {
      const count = pick(draw, [2, 2, 3])
      // Now and then, there are too few hosts for it.
      const isSpread = count <= this.#hosts.length || draw.int(8) === 0
      const part = { ...this.#smallSize(), cpus: Math.max(1, Math.floor(size.cpus / count)) }
      return this.#work('gang', 'gang', isSpread ? size : part, { ...fields, count })
    }
    if (this.#maybe('frameworks', 0.6)) return this.#work('command', 'framework', size, fields)
    return this.#work('large', 'job', size, { ...fields, count: pick(draw, [1, 1, 1, 3]) })
  }

  /** @param isResident it is there before all other work */
  #service(isResident: boolean): Work {
    const draw = this.#draw
    const isLarge = !isResident && draw.int(2) === 0
    const atS = isResident ? 0 : 5 + draw.int(60)
    const laterS = atS + 45 + draw.int(80)
    return this.#work('service', 'service', isLarge ? this.#largeSize(0) : this.#smallSize(), {
      count: isLarge ? 1 : pick(draw, [1, 1, 1, 2]),
      atS,
      runS: endlessS,
      ...pick(draw, [{}, { crashS: laterS }, { updateS: laterS }]),
    })
  }

  #smallSize(): Amounts {
    return {
      cpus: pick(this.#draw, [1, 1, 1, 2]),
      mem: this.#maybe('memory', 0.5) ? hostMem / 4 : 64,
      gpus: this.#maybe('gpus', 0.5) ? 1 : 0,
    }
  }

  /** Most or all of one resource of a host. */
  #largeSize(residentCpus: number): Amounts {
    const draw = this.#draw
    const { size } = pick(draw, this.#hosts)
    if (size.gpus > 0 && draw.next() < 0.5)
      return { cpus: pick(draw, [1, 2, 4]), mem: 64, gpus: size.gpus }
    if (this.#maybe('memory', 0.6)) return { cpus: 1, mem: size.mem - 512, gpus: 0 }
    return { cpus: Math.max(2, size.cpus - residentCpus - pick(draw, [0, 0, 1])), mem: 64, gpus: 0 }
  }

  #work(
    name: string,
    kind: Work['kind'],
    size: Amounts,
    fields: Pick<Work, 'count' | 'atS' | 'runS' | 'crashS' | 'updateS'>,
  ): Work {
    const draw = this.#draw
    const hasClass = kind !== 'framework' && this.#maybe('classes', 0.6)
    const hasLimit = (kind === 'job' || kind === 'gang') && this.#maybe('timeLimits', 0.8)
    const hasModel = kind !== 'framework' && this.#maybe('models', 0.4)
    const limitS = fields.runS === endlessS ? 3600 : fields.runS * pick(draw, [1, 1, 2]) + 2
    return {
      name,
      kind,
      size,
      ...fields,
      role: pick(draw, this.#roles).name,
      owner: this.#maybe('owners', 0.5) ? 'bob' : 'ann',
      class: hasClass ? pick(draw, ['preferred', 'spare'] as const) : 'normal',
      ...(hasLimit && { limitS, limitsRun: fields.count === 1 && draw.int(3) === 0 }),
      ...(hasModel && { model: pick(draw, this.#hosts).model }),
    }
  }
}
