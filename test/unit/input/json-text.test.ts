import { parseJsonText } from '../../../src/base/input/json-text.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('JSON that people wrote')

test('comments and trailing commas are ignored, strings stay unchanged', () => {
  const text = `// shop, "quoted"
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

test('an error has its line, and does not quote the text', () => {
  assert.throws(
    () => parseJsonText('{\n"a": "secret"\n"b": 2}'),
    ({ message }) => message === 'line 3: comma expected',
  )
})

test('values are those that JSON.parse gives', () => {
  const text = '{"__proto__": {"a": 1}, "n": [-0.5e3, null, true], "s": "\\u00fc\\n", "s": "last"}'
  assert.is(JSON.stringify(parseJsonText(text)), JSON.stringify(JSON.parse(text)))
  assert.is(Object.getPrototypeOf(parseJsonText(text)), Object.prototype)
})

test.run()
