/** The SDK refuses a command that Linux could not start. */
import { launchesIn } from '../../protocol/scheduler/launches.ts'
import { mistakeIn } from '../../src/framework/refusals.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('lengths in a launch')
const BYTES_MAX = 128 * 1024 - 1

function mistakeOf(command: object): string | undefined {
  const operations = [{ type: 'LAUNCH', launch: { task_infos: [{ command }] } }]
  const [launch] = launchesIn(operations)
  return mistakeIn({ accept: { operations } }, launch)
}

const parts = {
  'the command': (bytes) => ({ value: textOf(bytes) }),
  'an argument': (bytes) => ({ arguments: ['a', textOf(bytes)] }),
  'the variable A': (bytes) => ({
    environment: { variables: [{ name: 'A', value: textOf(bytes - 'A='.length) }] },
  }),
}

function textOf(bytes: number): string {
  return '€'.repeat(Math.floor(bytes / 3)) + 'x'.repeat(bytes % 3)
}

for (const [what, commandOf] of Object.entries(parts))
  test(`${what} is limited in bytes, not in characters`, () => {
    assert.is(mistakeOf(commandOf(BYTES_MAX)), undefined)
    assert.match(mistakeOf(commandOf(BYTES_MAX + 1)), `${what} has ${BYTES_MAX + 1} bytes`)
  })

test.run()
