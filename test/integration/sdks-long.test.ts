/**
 * Runs each scenario of docs/reference/sdk-behaviour.md against both SDKs. To run only those whose
 * file or text matches a pattern: `MESETA_TEST_SCENARIOS=addresses npm test -- sdks-long`.
 */
import { basename } from 'node:path'
import { scenarioFiles, topicIn } from '../../docs/generate/sdk-page.ts'
import { endScenario, endShared, runScenario, type Topic } from '../sdk/scenario.ts'
import { programProblem } from '../support/needs.ts'
import { python } from '../support/python.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('both SDKs')
const withPython = test.skipIf(programProblem(python))
const chosen = new RegExp(process.env.MESETA_TEST_SCENARIOS ?? '')

test.after.each(endScenario)
test.after(endShared)

for (const file of scenarioFiles()) {
  const stem = basename(file.pathname, '.ts')
  // In this form, the build finds the files.
  const { title, scenarios }: Topic = (await import(`../sdk/scenarios/${stem}.ts`)).topic
  test(`the manual's table "${title}" has the scenarios that run`, () => {
    const rows = scenarios.map(({ when, outcome }) => [when, outcome])
    assert.equal(topicIn(file), { title, rows })
  })
  for (const scenario of scenarios) {
    const name = `if ${scenario.when}, ${scenario.outcome}`
    if (chosen.test(`${stem} ${name}`))
      withPython(name, { timeoutMs: 120_000 }, () => runScenario(scenario))
  }
}

test.run()
