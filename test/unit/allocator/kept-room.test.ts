/** Who may take the room that a nomination keeps. */
import { readFileSync } from 'node:fs'
import { TAKEOVERS, takeoverOf } from '../../../actors/allocator/nominations/takeover.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('allocator: kept room')

const other = { isSameFramework: false, isSameTopRole: false }
const plain = { isGuaranteed: false, hasHigherPriority: false, isService: false }
const relations = {
  'another role': other,
  'the same role': { ...other, isSameTopRole: true },
  'the same framework in another role': { ...other, isSameFramework: true },
  'the same framework and role': { isSameFramework: true, isSameTopRole: true },
}
const Y = 'always'
const F = 'if it fits at once'
const N = 'never'

// For each relation above: against an ordinary nomination, and against one within a guarantee.
const table = [
  ['an ordinary request', {}, [N, N], [N, N], [N, N], [N, N]],
  ['a request within a guarantee', { isGuaranteed: true }, [Y, N], [N, N], [Y, N], [N, N]],
  ['a higher priority', { hasHigherPriority: true }, [N, N], [N, N], [Y, Y], [Y, Y]],
  ['a service', { isService: true }, [F, N], [F, N], [F, N], [F, N]],
  [
    'a service within a guarantee',
    { isService: true, isGuaranteed: true },
    [Y, N],
    [F, N],
    [Y, N],
    [F, N],
  ],
  [
    'a service with a higher priority',
    { isService: true, hasHigherPriority: true },
    [F, N],
    [F, N],
    [Y, Y],
    [Y, Y],
  ],
  [
    'a higher priority within a guarantee',
    { hasHigherPriority: true, isGuaranteed: true },
    [Y, N],
    [N, N],
    [Y, Y],
    [Y, Y],
  ],
  [
    'all three',
    { isService: true, hasHigherPriority: true, isGuaranteed: true },
    [Y, N],
    [F, N],
    [Y, Y],
    [Y, Y],
  ],
]

for (const [what, request, ...expected] of table)
  for (const [at, [whose, relation]] of Object.entries(relations).entries())
    test(`${what} of ${whose}`, () => {
      const takeovers = [false, true].map((isNominationGuaranteed) =>
        takeoverOf({ ...plain, ...request, ...relation, isNominationGuaranteed }),
      )
      assert.equal(takeovers, expected[at])
    })

test('the reference prints the table', () => {
  const page = readFileSync(
    new URL('../../../docs/reference/allocation.md', import.meta.url),
    'utf8',
  )
  const rows = TAKEOVERS.map(({ request, takeover, unless }) =>
    `| ${request} | ${takeover} | ${unless} |`.replace('  ', ' '),
  )
  assert.ok(page.includes(`| --- | --- | --- |\n${rows.join('\n')}\n\n`), rows.join('\n'))
})

test.run()
