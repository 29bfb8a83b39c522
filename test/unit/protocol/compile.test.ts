import Type from 'typebox'
import { Check } from 'typebox/value'
import { compile } from '../../../protocol/schemas/compile.ts'
import { named } from '../../../protocol/schemas/schema.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('compiled schemas')

/** Enough fields for a function of its own. */
const many = Object.fromEntries(
  Array.from({ length: 30 }, (_, at) => [`field${at}`, Type.Optional(Type.String())]),
)
const fields = { ...many, id: Type.Integer() }
const Large = named('Large', Type.Object(fields))

function judges(schema, { valid, invalid }) {
  const isValid = compile(schema)
  for (const value of [...valid, ...invalid]) {
    assert.is(Check(schema, value), valid.includes(value))
    assert.is(isValid(value), valid.includes(value), JSON.stringify(value))
  }
}

test('a large part is checked wherever it occurs', () => {
  const one = { id: 1 }
  judges(Type.Object({ one: Large, maybe: Type.Optional(Large), list: Type.Array(Large) }), {
    valid: [
      { one, list: [] },
      { one, maybe: one, list: [one, one] },
    ],
    invalid: [
      { list: [] },
      { one: undefined, list: [] },
      { one: {}, list: [] },
      { one, maybe: null, list: [] },
      { one, list: [one, { id: 1, field7: 7 }] },
    ],
  })
})

test('parts with the same fields keep their own rules', () => {
  const schema = Type.Object({
    plain: Type.Optional(Large),
    closed: Type.Optional(Type.Object(fields, { additionalProperties: false })),
    even: Type.Optional(Type.Refine(Type.Object(fields), ({ id }) => id % 2 === 0)),
    lenient: Type.Optional({ type: 'object', properties: fields }),
  })
  judges(schema, {
    valid: [{ plain: { id: 1, more: 1 } }, { even: { id: 2 } }, { lenient: {} }],
    invalid: [{ plain: {} }, { closed: { id: 1, more: 1 } }, { even: { id: 1 } }],
  })
})

test('a part may refer to the whole', () => {
  const part = Type.Object({ ...many, whole: Type.Optional({ $ref: '#' }) })
  judges(Type.Object({ id: Type.Integer(), part: Type.Optional(part) }), {
    valid: [{ id: 1, part: { whole: { id: 2 } } }],
    invalid: [{ id: 1, part: { whole: {} } }],
  })
})

test('a part is compiled once, however many schemas contain it', () => {
  let compilations = 0
  const counted = {
    get type() {
      compilations++
      return 'string'
    },
  }
  const part = Type.Object({ ...many, counted })
  compile(Type.Object({ part }))
  const before = compilations
  compile(Type.Object({ first: part, others: Type.Array(part) }))
  assert.is(compilations, before)
})

test.run()
