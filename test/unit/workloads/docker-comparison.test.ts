/** test/engines/docker.test.ts compares containers with Docker's. Its lists must be complete. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { mock } from 'node:test'
import { Value } from '../../../src/workloads/import/compose/value.ts'
import { convert } from '../../support/compose.ts'
import {
  cases,
  composeFile,
  projectFiles,
  uncompared,
} from '../../support/docker-comparison/cases.ts'
import { listed } from '../../support/docker-comparison/differences.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the comparison with Docker')

test('each key that the conversion asks a service for has a case', async () => {
  const asked = mock.method(Value.prototype, 'entry')
  const environment = { IMAGE: 'probe', LOOP: '/dev/loop0' }
  const { errors } = await convert(composeFile('operator'), projectFiles, { environment })
  asked.mock.restore()
  assert.equal(errors, [])
  const paths = asked.mock.calls.flatMap((call) => {
    const [top, service, ...below] = [...(call.this as Value).at.path, call.arguments[0]]
    return top === 'services' && service && below.length > 0 ? [below.join('.')] : []
  })
  const keysIn = (value: unknown): string[] =>
    Object.entries(typeof value === 'object' ? value! : {}).flatMap(([key, inner]) => [
      key,
      ...keysIn(inner).map((each) => `${key}.${each}`),
    ])
  const withoutIndex = (path: string) => path.replaceAll(/\.\d+/g, '')
  const tried = Object.values(cases).flatMap(({ keys }) => keysIn(keys).map(withoutIndex))
  const missing = [...new Set(paths.map(withoutIndex))].filter(
    (path) => !tried.includes(path) && !uncompared.some((key) => `${path}.`.startsWith(`${key}.`)),
  )
  assert.ok(paths.includes('cap_add'))
  assert.equal(missing, [])
})

test("the manual's table has a row for each difference that the comparison accepts", () => {
  const page = readFileSync(
    join(import.meta.dirname, '../../../docs/run/container-options.md'),
    'utf8',
  )
  const section = page.split(/^## /m).find((each) => each.startsWith('Differences from Docker'))
  const [, , ...rows] = [...(section ?? '').matchAll(/^\| (.*?) \|/gm)].map(([, first]) => first)
  assert.equal(rows, Object.keys(listed))
})

test.run()
