/** Quotas and weights as people write them. */

import type { CommandError } from '../../../src/base/command-error.ts'
import { parseAmounts } from '../../../src/cli/options/amounts.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('cli: quotas and weights')

function refusal(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    const { code, message } = error as CommandError
    return `${code}: ${message}`
  }
  throw new Error('it was accepted')
}

test('amounts are numbers by name, including 0', () => {
  assert.equal(parseAmounts('cpus:1.5;mem:0;disk:2GB;ports:10', '--limit'), {
    cpus: { value: 1.5 },
    mem: { value: 0 },
    disk: { value: 2048 },
    ports: { value: 10 },
  })
})

test('amounts may be a JSON array of resources, name the role *, and have any name', () => {
  const json = '[{"name":"gpu","type":"SCALAR","scalar":{"value":2}}]'
  for (const text of [json, 'gpu:2', 'gpu(*):2'])
    assert.equal(parseAmounts(text, '--limit'), { gpu: { value: 2 } })
})

test('amounts that no quota can hold are refused by name', () => {
  const refused: Array<[string, RegExp]> = [
    ['ports:[1-2]', /^USAGE.*--limit: 'ports:\[1-2\]': must be a number/],
    ['cpus(eng):1', /^USAGE.*--limit: 'cpus\(eng\):1': must not name a role/],
    ['cpus:1;cpus:2', /^USAGE.*--limit: 'cpus:2': duplicate cpus/],
    ['cpus', /^USAGE.*--limit: 'cpus': must be NAME:AMOUNT/],
    ['memory:4GB', /^USAGE.*--limit: 'memory:4GB': .*did you mean mem/],
    ['[{"name":"a","type":"SET","set":{"item":["b"]}}]', /^USAGE.*--limit: a must be a number/],
  ]
  for (const [text, pattern] of refused) {
    assert.match(
      refusal(() => parseAmounts(text, '--limit')),
      pattern,
    )
  }
})

test.run()
