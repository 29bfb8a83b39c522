/** Each rule of the scheduler's simulation is shown a bad history. */

import { assert, suite } from '../../support/suite.ts'
import { checkAlone, checkCurrent } from './data-rules.ts'
import { checkLeftOut, checkNamesDisk, checkRestored, checkReverted } from './restore-rules.ts'
import { checkBudget, checkOvertaken, checkRevertTarget, checkSpread, checkStart } from './rules.ts'

const test = suite('rules for the scheduler')

test('W1: an instance counts once it has lasted, and until it is stopped', () => {
  const old = { taskId: 'old', service: 'web', index: 0, readyMs: 0, stoppedMs: 60_000 }
  const check = (next: object, isCalm = true) =>
    checkBudget(
      old,
      [old, { service: 'web', index: 0, ...next }],
      { min_available: 1 },
      { nowMs: 60_000, isCalm },
    )
  check({ readyMs: 50_000 })
  check({ readyMs: 50_000, endedMs: 52_000 }, false)
  for (const next of [
    { readyMs: 58_000 },
    { readyMs: 50_000, endedMs: 52_000 },
    { readyMs: 0, stoppedMs: 1 },
  ])
    assert.throws(() => check(next), /old was stopped/)
})

test('W2: a revert leads neither to a failure, nor to a program that cannot have worked', () => {
  const check = (QUALITY: string, state?: string) =>
    checkRevertTarget(
      'web',
      { number: 1, document: { env: { QUALITY } }, outcome: state && { state } },
      true,
    )
  check('good', 'worked')
  for (const [quality, state] of [['good', 'failed'], ['good'], ['crashes late', 'worked']])
    assert.throws(() => check(quality, state), /would lead to version 1/)
})

test('W3: an element starts again only after a failure, and in the same run', () => {
  const failed = { taskId: 'a', run: '1', isOver: true, hasFinished: false, isForgotten: false }
  const check = (earlier: object) =>
    checkStart('array-1 0', { taskId: 'b', run: '1' }, [{ ...failed, ...earlier }])
  check({})
  for (const earlier of [{ isOver: false }, { hasFinished: true }, { run: '2' }, { taskId: 'b' }])
    assert.throws(() => check(earlier), /runs as b/)
})

test('W5: no host has two instances more than another', () => {
  const check = (...hosts: string[]) =>
    checkSpread(
      'db',
      hosts.map((host) => ({ host })),
      ['a', 'b', 'c'],
    )
  check('a', 'c')
  check('a', 'b', 'c', 'a', 'b')
  assert.throws(() => check('a', 'a', 'b'), /db has 2 on a, 1 on b, 0 on c/)
  assert.throws(() => check('a', 'b', 'c', 'a', 'a'), /3 on a/)
})

test('D1: only tasks of one workload, or of workloads that share, write side by side', () => {
  const first = { taskId: 'a', workload: 'old', data: 'v' }
  const check = (second: object, sharers: string[][] = []) =>
    checkAlone({ ...first, taskId: 'b', ...second }, [first], sharers)
  check({})
  check({ workload: 'new', data: 'w' })
  check({ workload: 'new' }, [['old', 'new']])
  assert.throws(() => check({ workload: 'new' }, [['old', 'other']]), /b writes to v beside a/)
})

test('D1: a service from a backup and the document that updates it are one workload', () => {
  const first = { taskId: 'a', workload: 'restored', data: 'v' }
  const check = (workload: string, sharers: string[][] = []) =>
    checkAlone(
      { ...first, taskId: 'b', workload },
      [first],
      sharers,
      new Map([['restored', 'new']]),
    )
  check('new')
  check('job', [['new', 'job']])
  assert.throws(() => check('other'), /b writes to v beside a/)
})

test('D2: a task finds all files, or those of the copy that an operator has asked for', () => {
  const check = (found: string[], requested?: string[]) =>
    checkCurrent({ taskId: 'a', workload: 'db', data: 'v' }, found, ['1', '2'], requested)
  assert.equal([check(['1', '2']), check(['1'], ['1'])], [false, true])
  assert.throws(() => check(['1']), /an older copy of v, without 2/)
  assert.throws(() => check([], ['1']), /an empty copy/)
})

test('D3: restored data has each row once, beside the files that stay', () => {
  const check = (...files: string[]) => checkRestored(files, ['a', 'b'], ['today'])
  check('a.2', 'b.2', 'today')
  assert.throws(() => check('a.1', 'today'), /says "restored"/)
  assert.throws(() => check('a.1', 'b.1', 'a.2', 'b.2', 'today'), /says "restored"/)
})

test('D4, D5, D6: a failure leaves the former data, and the command tells the truth', () => {
  checkReverted(['today'], ['today'])
  assert.throws(() => checkReverted(['a.1', 'today'], ['today']), /has failed/)
  const leftOut = ['left out data:db:0: it has data on a1. To replace it']
  checkLeftOut(leftOut, 'a2')
  assert.throws(() => checkLeftOut(leftOut, 'a1'), /a1 is dead/)
  checkNamesDisk(['could not restore data:db:0: the disk with /a on a1 ran full'], 'a1')
  assert.throws(() => checkNamesDisk(['could not restore data:db:0: cut off'], 'a1'), /is full/)
})

test('W6: a large instance may wait for four small tasks and 30 s', () => {
  checkOvertaken(70_000, 10_000)
  assert.throws(() => checkOvertaken(71_000, 10_000), /kept a large instance down/)
})

test.run()
