import { parseJsonText } from '../../../src/base/input/json-text.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('JSON that people wrote')

test('comments and trailing commas are ignored, strings stay unchanged', () => {
  const text = `\ufeff// shop, "quoted"
  { /* a
       b */ "url": "http://x/*y*/, ]", "quote": "\\"//\\"", "list": [1, 2, /* three */ ], // end
  }`
  assert.equal(parseJsonText(text), { url: 'http://x/*y*/, ]', quote: '"//"', list: [1, 2] })
})

test('other deviations from JSON are refused', () => {
  for (const text of ['', '{', '[1,,2]', '{"a": 1', "{'a': 1}", '{"a": "b}', '/* open', ',']) {
    assert.throws(
      () => parseJsonText(text),
      (error) => error instanceof SyntaxError,
      text,
    )
  }
})

test.run()
