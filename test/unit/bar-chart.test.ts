import { drawBars } from '../../src/bench/bar-chart.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('bar-chart')
const bar = (value: number, label: string) => ({ value, label, isReference: false })
const chart = {
  title: 'Offers per second',
  subtitle: '1,000 agents & as many tasks',
  groups: [
    { name: 'first', bars: [bar(50_000, 'Meseta 50,000'), bar(5000, 'Mesos 5,000')] },
    { name: 'second', bars: [bar(100_000, 'Meseta 100,000'), bar(1, 'nearly nothing')] },
  ],
}

test('bars are as long as their values, and none is invisible', () => {
  const lengths = [...drawBars(chart).matchAll(/class="bar" .*? width="(\d+)"/g)].map(([, w]) =>
    Number(w),
  )
  const [half = 0, twentieth = 0, longest = 0, least = 0] = lengths
  assert.is(half, longest / 2)
  assert.ok(Math.abs(twentieth - longest / 20) <= 1)
  assert.ok(least > 0)
})

test('every text fits into the picture, even in a wide font', () => {
  const svg = drawBars(chart)
  const width = Number(/viewBox="0 0 (\d+)/.exec(svg)?.[1])
  const texts = [...svg.matchAll(/<text class="\w+" x="(\d+)".*?>(.*?)<\/text>/g)]
  assert.is(texts.length, 2 + 2 + 4)
  for (const [, x, text = ''] of texts) assert.ok(Number(x) + 11 * text.length <= width, text)
})

test('text cannot be mistaken for markup', () => {
  assert.match(drawBars(chart), '1,000 agents &amp; as many tasks')
})

test.run()
