/** The rules of the queue, on histories that are written by hand. */
import { assert, suite } from '../../support/suite.ts'
import type { Entry, Task } from './history.ts'
import { endlessS, type Host, type QueuePlan, type Role, type Work } from './plan.ts'
import { judge } from './rules.ts'

const test = suite('the rules of the queue')

const sized = (cpus: number, gpus = 0) => ({ cpus, mem: 64, gpus })
const host = (name: string, gpus = 0): Host => ({
  name,
  size: { cpus: 4, mem: 4096, gpus },
  model: name,
})
const twoHosts = { hosts: [host('a1'), host('a2')] }
const roles = (lab: Partial<Role> = {}, shop: Partial<Role> = {}) => ({
  roles: [
    { name: 'lab', weight: 1, guarantee: {}, limit: {}, ...lab },
    { name: 'shop', weight: 1, guarantee: {}, limit: {}, ...shop },
  ],
})

function job(name: string, cpus: number, atS: number, more: Partial<Work> = {}): Work {
  const plain = { kind: 'job', role: 'lab', owner: 'ann', class: 'normal', count: 1 } as const
  return { ...plain, name, size: sized(cpus), atS, runS: endlessS, ...more }
}

function ran(work: Work, startS: number, endS?: number, more: Partial<Task> = {}): Task {
  if (endS === undefined) return { work, host: 'a1', startS, endS: endlessS, ...more }
  return { work, host: 'a1', startS, endS, end: 'finished', ...more }
}

function entry(work: Work, code: string, more: Partial<Entry> & { host?: string } = {}): Entry {
  const { host, ...rest } = more
  return { work, position: 1, reasons: [{ code, message: '', ...(host && { host }) }], ...rest }
}

interface Story extends Partial<QueuePlan> {
  readonly tasks: readonly Task[]
  /** Beside the work of the tasks. */
  readonly waiting?: readonly Work[]
  /** What the queue shows at a time. Default: nobody looks. */
  readonly shown?: (atS: number) => readonly Entry[]
}

/** The names of the broken rules. By default there is one host of 4 cpus, for a minute. */
function broken({ tasks, waiting = [], shown, ...given }: Story): string[] {
  const work = [...new Set([...tasks.map((task) => task.work), ...waiting])]
  const plan: QueuePlan = {
    timing: 1,
    hosts: [host('a1')],
    preemption: 'off',
    isWatched: true,
    endS: 60,
    ...roles(),
    work,
    ...given,
  }
  const times = Array.from({ length: plan.endS }, (_, atS) => atS + 0.5)
  const looks = shown ? times.map((atS) => ({ atS, entries: shown(atS) })) : []
  const sorted = tasks.toSorted((a, b) => a.startS - b.startS)
  return judge({ plan, tasks: sorted, looks, endS: plan.endS }).map(({ rule }) => rule)
}

test('Q1: work that fits starts within seconds', () => {
  const small = job('small', 1, 5)
  assert.equal(broken({ tasks: [ran(small, 12)] }), [])
  assert.equal(broken({ tasks: [ran(small, 20)] }), ['Q1'])
})

test('Q1: work does not fit beyond its limit, on another model, or in the guarantee of another role', () => {
  const waiting = [job('some', 3, 0)]
  assert.equal(broken({ tasks: [], waiting, ...roles({ limit: { cpus: 2 } }) }), [])
  assert.equal(broken({ tasks: [], waiting: [job('some', 3, 0, { model: 'other' })] }), [])
  assert.equal(broken({ tasks: [], waiting, ...roles({}, { guarantee: { cpus: 2 } }) }), [])
  assert.equal(broken({ tasks: [], waiting, ...roles({}, { guarantee: { cpus: 1 } }) }), ['Q1'])
})

test('Q1: a service waits again after a crash, and for its update', () => {
  const web = job('web', 1, 0, { kind: 'service' })
  assert.equal(broken({ tasks: [ran(web, 0, 20, { end: 'crashed' })] }), ['Q1'])
  assert.equal(broken({ tasks: [ran({ ...web, updateS: 20 }, 0)] }), ['Q1'])
})

/** A job of 4 cpus waits for one of 2, whose time limit ends at 300 s. */
const limited = job('limited', 2, 0, { limitS: 300 })
const large = job('large', 4, 2)
const besideLarge = (work: Work, more: Partial<Story> = {}) =>
  broken({ tasks: [ran(limited, 0)], waiting: [large, work], ...more })

test('Q1: reserved room excuses a wait, but only on one host', () => {
  const small = job('small', 1, 10)
  assert.equal(besideLarge(small), [])
  const tasks = [ran(limited, 0), ran({ ...limited, name: 'other' }, 0, undefined, { host: 'a2' })]
  assert.equal(besideLarge(small, { tasks, ...twoHosts }), ['Q1'])
})

test('Q1: a higher class, a service, a guarantee and a short time limit pass reserved room', () => {
  assert.equal(besideLarge(job('urgent', 1, 10, { class: 'preferred' })), ['Q1'])
  assert.equal(besideLarge(job('urgent', 1, 10, { class: 'preferred', role: 'shop' })), [])
  assert.equal(besideLarge(job('web', 1, 10, { kind: 'service' })), ['Q1'])
  assert.equal(besideLarge(job('web', 1, 10, { kind: 'service', class: 'spare' })), [])
  const guarantee = roles({}, { guarantee: { cpus: 1 } })
  assert.equal(besideLarge(job('owed', 1, 10, { role: 'shop' }), guarantee), ['Q1'])
  assert.equal(besideLarge(job('short', 1, 10, { limitS: 60 })), ['Q1'])
  assert.equal(besideLarge(job('long', 1, 10, { limitS: 600 })), [])
})

test("Q1: no job backfills until a nomination has lapsed, although the other framework's tasks have ended", () => {
  const overtaker = job('overtaker', 2, 3, { kind: 'framework' })
  const startingAt = (startS: number, overtakerEndS: number) => {
    const short = ran(job('short', 1, 10, { limitS: 60 }), startS)
    const tasks = [ran(limited, 0), ran(overtaker, 3, overtakerEndS), short]
    return broken({ tasks, waiting: [large], endS: 120 })
  }
  // It lapses 30 s after that end, or after twice the wait until then.
  assert.equal([startingAt(45, 12), startingAt(55, 12)], [[], ['Q1']])
  assert.equal([startingAt(100, 32), startingAt(105, 32)], [[], ['Q1']])
})

test('Q1: a wait is excused if a guarantee will keep the room when the reserving work starts', () => {
  const owner = job('owner', 4, 0, { role: 'shop', limitS: 300 })
  const story = { tasks: [ran(owner, 0)], waiting: [large, job('small', 3, 10)] }
  const hosts = [host('a1'), { ...host('a2'), size: { cpus: 3, mem: 4096, gpus: 0 } }]
  assert.equal(broken({ ...story, hosts }), ['Q1'])
  assert.equal(broken({ ...story, hosts, ...roles({}, { guarantee: { cpus: 1 } }) }), [])
})

test('Q1: beside an older job without a time limit, only a gang or a service reserves', () => {
  const tasks = [ran(job('endless', 2, 0), 0)]
  const small = job('small', 1, 10)
  assert.equal(broken({ tasks, waiting: [large, small] }), ['Q1'])
  assert.equal(
    broken({ tasks, waiting: [job('gang', 2, 2, { kind: 'gang', count: 2 }), small] }),
    [],
  )
  assert.equal(broken({ tasks, waiting: [{ ...large, kind: 'service' }, small] }), [])
})

/** The job of 4 cpus reserves, another starts at 10 s, and the one in the way ends at 20 s. */
function passing(work: Work, endS: number | undefined, more: Partial<Story> = {}): string[] {
  const startS = endS === undefined ? endlessS : Math.max(20, endS)
  return broken({
    tasks: [ran(limited, 0, 20), ran(work, 10, endS), ...(endS ? [ran(large, startS)] : [])],
    waiting: [large],
    shown: (atS) => (atS < startS ? [entry(large, 'HOLDS_RESOURCES', { host: 'a1' })] : []),
    ...more,
  })
}

test('Q2: a later task must not delay work that reserves room', () => {
  assert.equal(passing(job('later', 1, 10), undefined), ['Q2'])
  assert.equal(passing(job('later', 1, 10), 19), [])
})

test('Q2: a higher class, a service, a short time limit and another framework may delay it', () => {
  for (const more of [{ class: 'preferred' }, { kind: 'service' }, { kind: 'framework' }] as const)
    assert.equal(passing(job('later', 1, 10, more), undefined), [])
  assert.equal(passing(job('later', 1, 10, { limitS: 100 }), 50), [])
  assert.equal(passing(job('later', 1, 10, { limitS: 1000 }), 50), ['Q2'])
})

test('Q2: work that the queue shows before it may delay it', () => {
  const ahead = job('ahead', 1, 8)
  const shown = () => [
    entry(ahead, 'AWAITS_OFFER'),
    entry(large, 'HOLDS_RESOURCES', { position: 2 }),
  ]
  assert.equal(passing(ahead, undefined, { shown }), [])
})

test('Q2: the first in the queue must reserve once a smaller task has passed it', () => {
  const later = ran(job('later', 1, 20), 20)
  const shown = () => [entry(large, 'NO_ROOM')]
  const story = { tasks: [ran(limited, 0, 30), later], waiting: [large], shown }
  assert.equal(broken(story), [])
  assert.equal(broken({ ...story, tasks: [...story.tasks, ran(job('quick', 1, 9), 9, 11)] }), [
    'Q2',
  ])
})

test('Q2: a task that was ahead in the queue has not passed it', () => {
  const quick = job('quick', 1, 1)
  const tasks = [ran(limited, 0, 30), ran(quick, 9, 11), ran(job('later', 1, 20), 20)]
  const withQuickAt = (position: number) => {
    const shown = (atS: number) =>
      atS > 9
        ? [entry(large, 'NO_ROOM')]
        : [
            entry(quick, 'AWAITS_OFFER', { position }),
            entry(large, 'NO_ROOM', { position: 3 - position }),
          ]
    return broken({ tasks, waiting: [large], shown })
  }
  assert.equal([withQuickAt(1), withQuickAt(2)], [[], ['Q2']])
})

test('Q2: work starts by the time that the queue has shown, unless something passes it', () => {
  const shown = (atS: number) => [entry(large, 'HOLDS_RESOURCES', atS < 4 ? { startsByS: 30 } : {})]
  assert.equal(broken({ tasks: [ran(limited, 0)], waiting: [large], shown }), ['Q2'])
  const web = ran(job('web', 1, 1, { kind: 'service' }), 5)
  assert.equal(broken({ tasks: [ran(limited, 0), web], waiting: [large], shown }), [])
})

/** Tasks of 10 s keep the host full, while a job of 3 cpus waits from 2 s on. */
function flooded(more: Partial<Work>, story: Partial<Story> = {}, cpus = 4): string[] {
  const array = job('array', 1, 0, { count: 1000, runS: 10, role: 'shop', ...more })
  const tasks = Array.from({ length: 12 * cpus }, (_, index) => {
    const startS = 10 * Math.floor(index / cpus) + (index % cpus) / 4
    return ran(array, startS, startS + 10)
  })
  const waiting = [job('large', 3, 2)]
  return broken({ waiting, endS: 110, ...story, tasks: [...tasks, ...(story.tasks ?? [])] })
}

test('Q3: later tasks keep work waiting for at most four of their lengths and 30 s', () => {
  assert.equal(flooded({}), ['Q3'])
  assert.equal(flooded({ kind: 'framework' }), ['Q3'])
  assert.equal(flooded({}, { endS: 70 }), [])
})

test('Q3: a higher class, a guarantee and a smaller share may starve it', () => {
  assert.equal(flooded({ role: 'lab', class: 'preferred' }), [])
  assert.equal(flooded({}, roles({}, { guarantee: { cpus: 1 } })), [])
  const own = ran(job('own', 4, 0), 0, undefined, { host: 'a2' })
  assert.equal(flooded({}, { tasks: [own], ...twoHosts }), [])
})

test('Q3: a guarantee of a resource that the later tasks do not use is no excuse', () => {
  const story = { hosts: [host('a1', 4)], ...roles({}, { guarantee: { gpus: 1 } }) }
  assert.equal(flooded({}, story), ['Q3'])
})

test('Q4: a task is killed only for work that may preempt it and lacks room', () => {
  const killedFor = (work: Work, more: Partial<Story> = {}) => {
    const victim = job('victim', 2, 0)
    const tasks = [ran(victim, 0, 20, { end: 'killed' }), ran(work, 20, 25), ran(victim, 25)]
    return broken({ tasks, ...more })
  }
  assert.equal(killedFor(job('urgent', 3, 15, { class: 'preferred' })), [])
  assert.equal(killedFor(job('urgent', 2, 15, { class: 'preferred' })), ['Q4'])
  assert.equal(killedFor(job('rival', 3, 15, { role: 'shop' })), ['Q4'])
  assert.equal(killedFor(job('rival', 3, 15, { role: 'shop' }), { preemption: 'shares' }), [])
})

test('Q4: nothing is killed for a gang that the cluster is too small for', () => {
  const victim = job('victim', 2, 0)
  const gang = job('gang', 3, 5, { kind: 'gang', count: 2, class: 'preferred' })
  const tasks = [ran(victim, 0, 20, { end: 'killed' }), ran(victim, 21)]
  assert.equal(broken({ tasks, waiting: [gang] }), ['Q4'])
})

/** The job of 4 cpus waits for an older one, with this entry in the queue. */
const saying = (shown: Entry[], more: Partial<Story> = {}) =>
  broken({ tasks: [ran(limited, 0)], waiting: [large], shown: () => shown, ...more })

test('Q5: the queue lists waiting work, with a reason that holds', () => {
  assert.equal(saying([entry(large, 'NO_ROOM')]), [])
  assert.equal(saying([]), ['Q5'])
  for (const code of ['QUOTA_REACHED', 'FITS_NOWHERE', 'QUEUED_BEHIND', 'PREEMPTED', 'OFFERS_HELD'])
    assert.equal(saying([entry(large, code)]), ['Q5'], code)
  assert.equal(saying([entry(large, 'QUOTA_REACHED')], roles({ limit: { cpus: 5 } })), [])
})

test('Q5: a reason names only hosts that matter, and says if work can never start', () => {
  const hosts = [host('a1'), { ...host('a2'), size: { cpus: 2, mem: 4096, gpus: 0 } }]
  const lacking = (message: string) => [{ work: large, reasons: [{ code: 'NO_ROOM', message }] }]
  assert.equal(saying(lacking('a1: lacks cpus; a2: lacks cpus'), { hosts }), [])
  assert.equal(saying(lacking('a2: lacks cpus'), { hosts }), ['Q5'])
  assert.equal(saying([entry(large, 'HOLDS_RESOURCES', { host: 'a2' })], { hosts }), ['Q5'])
  const gang = job('gang', 4, 0, { kind: 'gang', count: 2 })
  assert.equal(saying([entry(gang, 'NO_ROOM')], { waiting: [gang] }), ['Q5'])
  assert.equal(saying([entry(gang, 'FITS_NOWHERE')], { waiting: [gang] }), [])
})

test('Q6: a job without GPUs uses a host with GPUs only if no other has room', () => {
  const hosts = [host('a1', 4), host('a2')]
  const plain = ran(job('plain', 2, 10), 10)
  assert.equal(broken({ hosts, tasks: [plain] }), ['Q6'])
  const other = ran(job('other', 3, 0), 0, undefined, { host: 'a2' })
  assert.equal(broken({ hosts, tasks: [other, plain] }), [])
})

const urgent = job('urgent', 1, 1, { class: 'preferred' })
/** Four tasks of 1 cpu fill the host. The last ones get their signal at these times, and end at 260 s. */
function filled(...toldS: number[]): Task[] {
  return [0, 1, 2, 3].map((index) => {
    const work = job(`low${index}`, 1, 0)
    const atS = toldS[3 - index]
    return atS === undefined ? ran(work, 0) : ran(work, 0, 260, { end: 'killed', toldS: atS })
  })
}

test('Q7: one task of 1 cpu needs one victim, however slowly that ends', () => {
  const story = (tasks: Task[]) => broken({ tasks, waiting: [urgent], endS: 255 })
  assert.equal(story(filled(181)), [])
  assert.equal(story(filled(181, 181)), ['Q7'])
  assert.equal(story(filled(181, 241)), ['Q7'])
})

test('Q8: work preempts after three minutes, for all its tasks', () => {
  const story = (tasks: Task[]) => broken({ tasks, waiting: [{ ...urgent, count: 2 }], endS: 220 })
  assert.equal(story(filled(181, 181)), [])
  assert.equal(story(filled(181)), ['Q8'])
  assert.equal(story(filled()), ['Q8'])
})

test.run()
