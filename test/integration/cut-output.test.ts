/** What a full disk does to the output of a real process. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { systemProcesses } from '../../src/adapters/processes/system-processes.ts'
import { systemDisk } from '../../src/adapters/storage/disk.ts'
import { systemClock } from '../../src/adapters/system/system-clock.ts'
import { cutMode, notePathOf, parseRotation } from '../../src/runtime/output-rotation.ts'
import { rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('cut output')
const isCut = (path: string) => (statSync(path).mode & cutMode) !== 0

for (const [launcher, options] of Object.entries({ Perl: {}, Node: { perl: '' } })) {
  async function run(script: string, cwd: string, outputBytesMax = 0): Promise<void> {
    const processes = systemProcesses({ clock: systemClock, ...options })
    const record = join(temporaryDirectory('record'), 'run')
    const { exited } = await processes.spawn({
      ...{ command: '/bin/sh', args: ['-c', script], env: { PATH: '/usr/bin:/bin' }, cwd, record },
      ...{ stdoutPath: join(cwd, 'stdout'), pipesOutput: true, outputBytesMax, detached: true },
    })
    await exited.finally(() => processes.close())
  }

  test(`a cut keeps the last lines, and the launcher in ${launcher} counts on from there`, async () => {
    const sandbox = temporaryDirectory('sandbox')
    const path = join(sandbox, 'stdout')
    const rotation = () => parseRotation(readFileSync(notePathOf(path), 'utf8'))
    const script = 'seq 1000 1999; until [ -e go ]; do sleep 0.05; done; seq 2000 3999'
    const ended = run(script, sandbox, 6000)
    await until(() => existsSync(path) && statSync(path).size === 5000, { what: 'the output' })
    assert.not(isCut(path))
    await systemDisk.cutOutput?.(sandbox, path, 12)
    assert.is(readFileSync(`${path}.1`, 'utf8'), '1998\n1999\n')
    assert.equal(rotation(), { start: 4990, end: 5000, isPending: false })
    assert.ok(isCut(path))
    writeFileSync(join(sandbox, 'go'), '')
    await ended
    assert.is(rotation().end + statSync(path).size, 15_000)
  })

  test.skipIf(rootProblem())(`the launcher in ${launcher} marks what did not fit`, async () => {
    const sandbox = temporaryDirectory('sandbox')
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'disk', sandbox])
    try {
      await run('seq 100000', sandbox)
      assert.ok(isCut(join(sandbox, 'stdout')))
    } finally {
      execFileSync('umount', ['--lazy', sandbox])
    }
  })
}

test('a cut follows no link out of the sandbox', async () => {
  const sandbox = temporaryDirectory('sandbox')
  const other = temporaryDirectory('other')
  writeFileSync(join(other, 'stdout'), 'not its own\n')
  symlinkSync(join(other, 'stdout'), join(sandbox, 'stdout'))
  symlinkSync(other, join(sandbox, 'member'))
  for (const path of ['stdout', 'member/stdout'])
    assert.instance(
      await systemDisk.cutOutput?.(sandbox, join(sandbox, path), 1).catch((error) => error),
      Error,
    )
  assert.is(readFileSync(join(other, 'stdout'), 'utf8'), 'not its own\n')
})

test.run()
