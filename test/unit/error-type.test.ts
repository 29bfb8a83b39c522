import { errorTypeOf } from '../../src/runtime/tracing/spans.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the error type of a span')

class CardDeclined extends TypeError {}
class Refusal extends Error {
  override name = 'Refusal'
}
class OutOfStock extends Refusal {}
class Receipt {}

test('it is the class of what was thrown, whatever name that inherits', () => {
  const thrown = [new Error(), new CardDeclined(), new Refusal(), new OutOfStock(), new Receipt()]
  assert.equal(thrown.map(errorTypeOf), [
    'Error',
    'CardDeclined',
    'Refusal',
    'OutOfStock',
    'Receipt',
  ])
})

test('a name that says more than the class counts', () => {
  assert.is(errorTypeOf(AbortSignal.abort().reason), 'AbortError')
})

test('plain values have no class', () => {
  for (const value of ['no funds', null, {}, Object.create(null)])
    assert.is(errorTypeOf(value), '_OTHER')
})

test.run()
