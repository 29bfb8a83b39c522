import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { withStreamHolder } from '../../../../src/containers/exec/input.ts'
import { segmentBytes, segmentsMax } from '../../../../src/containers/exec/streams.ts'
import { assert, suite } from '../../../support/suite.ts'
import { temporaryDirectory } from '../../../support/temp.ts'

const test = suite('program of sessions')

test('a command gets a chunk of input once, even if its client sent it twice', () => {
  const directory = join(temporaryDirectory('session'), 'io')
  mkdirSync(directory)
  const pieces = { '1.70': 'done', '2.70': 'done', '3.80': 'd two', '4': 'd three', '5': 'c' }
  for (const [name, piece] of Object.entries(pieces))
    writeFileSync(join(directory, `stdin.${name}`), piece)
  const [command = '', ...args] = withStreamHolder(['cat'], {
    directory,
    window: undefined,
    owner: process.pid,
  })
  assert.is(spawnSync(command, args).status, 0)
  assert.is(readFileSync(join(directory, 'stdout.0'), 'utf8'), 'one two three')
})

test('output is cut into the segments that readers expect', () => {
  const directory = temporaryDirectory('session')
  const [command = '', ...args] = withStreamHolder(
    ['head', '-c', `${segmentBytes + 1}`, '/dev/zero'],
    {
      directory,
      window: undefined,
      owner: process.pid,
    },
  )
  assert.is(spawnSync(command, args).status, 0)
  assert.equal(
    ['stdout.0', 'stdout.1'].map((name) => readFileSync(join(directory, name)).length),
    [segmentBytes, 1],
  )
  assert.is(/\$segmentsMax\) = \(\S+, (\d+)\)/.exec(args[1] ?? '')?.[1], String(segmentsMax))
})

test.run()
