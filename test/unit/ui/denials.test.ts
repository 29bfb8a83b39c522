import { inPageWords } from '../../../src/ui/denials.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('refusals on the web pages')

test('a missing permission is named by what it is for, and keeps its reason', () => {
  const rows = {
    'bob may not use_role *.': "bob may not see or change anything outside the team's roles.",
    'bob may not use_role ads/v1.2.': 'bob may not work in the role ads/v1.2.',
    'bob may not run_tasks root.': 'bob may not run tasks as root.',
    'bob may not drain_agents.': 'bob may not drain agents.',
    'bob may not teardown_frameworks for all principals: no such offer is held.':
      "bob may not end this framework's tasks or offers: no such offer is held.",
  }
  for (const [refusal, words] of Object.entries(rows)) assert.is(inPageWords(refusal), words)
})

test('other texts stay as they are', () => {
  for (const text of ['bob may not change the job lab/my_job.', 'use_role was not found.'])
    assert.is(inPageWords(text), text)
})

test.run()
