/** Runs one Compose file under dockerd and under Meseta, and compares what its containers may do. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import {
  type Difference,
  isAsInLaterDocker,
  listed,
} from '../support/docker-comparison/differences.ts'
import { factsOf } from '../support/docker-comparison/facts.ts'
import type { Observed } from '../support/docker-comparison/main.ts'
import { imagesProblem } from '../support/needs.ts'
import { programArgs } from '../support/program.ts'
import { assert, suite } from '../support/suite.ts'
import { program } from './programs.ts'

const test = suite('Docker')
const asRoot = test.skipIf(
  imagesProblem() ?? (!existsSync('/dev/loop-control') && 'this needs loop devices'),
)
const slow = { timeoutMs: 900_000 }

asRoot('a container differs only as the manual says', slow, async () => {
  program('docker')
  const main = programArgs(join(import.meta.dirname, '../support/docker-comparison/main.ts'))
  const args = ['--net', '--mount', process.execPath, ...main]
  const { stdout } = await promisify(execFile)('unshare', args, { maxBuffer: 2 ** 26 })
  const differences = differencesIn(JSON.parse(stdout)).filter((each) => !isAsInLaterDocker(each))
  const unlisted = differences
    .filter((each) => !Object.values(listed).some((rule) => rule(each)))
    .map(
      ({ owner, service, fact, docker = 'no', meseta = 'no' }) =>
        `${owner}/${service}: ${fact}: ${docker} in Docker, ${meseta} in Meseta`,
    )
  assert.is(unlisted.join('\n'), '')
  const gone = Object.keys(listed).filter((row) => !differences.some(listed[row]!))
  assert.equal(gone, [])
})

function differencesIn({ docker, namespaces, ...owners }: Observed): Difference[] {
  return (['operator', 'team', 'trusted'] as const).flatMap((owner) =>
    Object.entries(owners[owner]).flatMap(([service, output]) => {
      const theirs = factsOf(docker[service]!, namespaces)
      const ours = factsOf(output, namespaces)
      return [...new Set([...theirs.keys(), ...ours.keys()])]
        .map((fact) => ({ owner, service, fact, docker: theirs.get(fact), meseta: ours.get(fact) }))
        .filter((each) => each.docker !== each.meseta)
    }),
  )
}

test.run()
