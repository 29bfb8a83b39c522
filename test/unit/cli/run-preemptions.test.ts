/** What `meseta run` says about preemptions. */
import { PreemptionNotes } from '../../../src/cli/commands/run/preemptions.ts'
import { assert, suite } from '../../support/suite.ts'
import { until } from '../../support/wait.ts'

const test = suite('run: preemptions')

test('a task is announced once, and so is that it may stay', async () => {
  const lines: string[] = []
  const notes = new PreemptionNotes(
    (text) => lines.push(text),
    () => true,
  )
  const notice = { agentId: 'a1', role: 'prod', deadlineMs: Date.now() + 3_600_000 }
  notes.started({ ...notice, id: '1', taskIds: ['a', 'b'] })
  notes.ended('1')
  notes.started({ ...notice, id: '2', taskIds: ['a'] })
  await until(() => lines.length > 1, { what: 'the withdrawal' })
  assert.match(lines[0]!, 'the role prod waits for resources: a, b will be killed in')
  assert.equal(lines.slice(1), ['the preemption is withdrawn: b will not be killed'])
})

test.run()
