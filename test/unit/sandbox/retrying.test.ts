import { sendInput } from '../../../src/sandbox/retrying.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('input of sessions')

const failure = (code: string) => Object.assign(new Error(code), { code })

/** An agent whose first answer is lost after the input has arrived. */
function agent() {
  const arrived: number[] = []
  const send = (lost: string) => {
    let isLost = lost !== ''
    return sendInput(async (piece) => {
      arrived.push(piece)
      if (!isLost) return { taken: true }
      isLost = false
      throw failure(lost)
    })
  }
  return { send, arrived }
}

test('input whose answer is lost is sent again with its number', async () => {
  const { send, arrived } = agent()
  await send('')
  await Promise.all([send('TIMEOUT'), send('')])
  await send('')
  assert.is(arrived.length, 5)
  assert.is(new Set(arrived).size, 4)
})

test.run()
