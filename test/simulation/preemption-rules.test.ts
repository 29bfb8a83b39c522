/** Each rule of preemption refuses a bad history. */
import { scalar } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'
import { type Books, checkKills, Exchanges, type Use } from './preemption-rules.ts'

const test = suite('rules of preemption')

/** Role `web` has all 4 cpus, and `db` requests a task of one. */
function kill(count: number, changes: Partial<Books> = {}, resources = [scalar('cpus', 1)]) {
  const uses = [1, 2, 3, 4].map(
    (number): Use => ({ taskId: `t${number}`, role: 'web', agent_id: 'a', resources }),
  )
  const books: Books = {
    totals: new Map([['a', [scalar('cpus', 4), scalar('disk', 100)]]]),
    uses,
    guarantees: new Map(),
    limits: new Map(),
    weights: new Map(),
    requests: new Map([['db', [{ resources: [scalar('cpus', 1)] }]]]),
    ...changes,
  }
  return () => checkKills(books, new Map(uses.slice(0, count).map((use) => [use, 'db'])), 'shares')
}

function breaks(rule: string, act: () => void): void {
  assert.throws(act, (error: { rule?: string }) => error.rule === rule)
}

test('P1, P2: a role may be taken down to its guarantee and its fair share, and no further', () => {
  kill(2)()
  breaks('P1', kill(2, { guarantees: new Map([['web', 3]]) }))
  breaks('P2', kill(3))
  kill(3, { weights: new Map([['db', 3]]) })()
})

test('P3: a victim has no persistent volume', () => {
  const volume = { ...scalar('disk', 1), disk: { persistence: { id: 'v' } } }
  breaks('P3', kill(1, {}, [scalar('cpus', 1), volume]))
})

test('P4: a kill makes room for a whole task or gang, within the limit', () => {
  const asks = (request: object) => ({ requests: new Map([['db', [request]]]) })
  breaks('P4', kill(1, asks({ resources: [scalar('cpus', 2)] })))
  breaks('P4', kill(1, asks({ resources: [scalar('cpus', 1)], together: true, count: 2 })))
  breaks('P4', kill(1, { limits: new Map([['db', 0.5]]) }))
})

test('P6: resources go back and forth only if something else changes', () => {
  const exchanges = new Exchanges()
  exchanges.killed('web', 'db')
  exchanges.killed('db', 'web')
  breaks('P6', () => exchanges.killed('web', 'db'))
  exchanges.disturbed()
  exchanges.killed('web', 'db')
})

test.run()
