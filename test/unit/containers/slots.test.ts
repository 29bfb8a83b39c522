/** The limit on helper programs. */
import { Slots } from '../../../actors/containers/slots.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('slots of helper programs')

test('a slot goes to the next one that still waits, and only once', async () => {
  const slots = new Slots(1)
  const [wanted, killed] = [new AbortController(), new AbortController()]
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

test.run()
