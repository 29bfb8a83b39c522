/** The limit on helper programs. */
import { Slots } from '../../../actors/containers/slots.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('slots of helper programs')

test('a slot goes to the next one that still waits, and only once', async () => {
  const slots = new Slots(1)
  const wanted = new AbortController()
  const killed = new AbortController()
  const free = await slots.take(wanted.signal)
  const gone = slots.take(killed.signal).catch((reason) => reason)
  const holders: string[] = []
  const [second, third] = ['second', 'third'].map(async (name) => {
    const own = await slots.take(wanted.signal)
    holders.push(name)
    return own
  })
  killed.abort('killed')
  assert.is(await gone, 'killed')
  free()
  free()
  await new Promise(setImmediate)
  assert.equal(holders, ['second'])
  ;(await second)?.()
  await third
  assert.equal(holders, ['second', 'third'])
})

test('a team gets a slot at once, and free ones go to the team that has the fewest', async () => {
  const slots = new Slots(4)
  const { signal } = new AbortController()
  const held = await Promise.all([1, 2, 3, 4].map(() => slots.take(signal, 'lab')))
  const started: string[] = []
  for (const team of ['lab', 'lab', 'shop', 'shop'])
    slots.take(signal, team).then(() => started.push(team))
  await new Promise(setImmediate)
  assert.equal(started, ['shop'])
  for (const free of held.slice(0, 2)) free()
  await new Promise(setImmediate)
  assert.equal(started, ['shop', 'shop'])
})

test.run()
