import { execFileSync } from 'node:child_process'
import { existsSync, rmSync, watch } from 'node:fs'
import { systemDisk } from '../../../src/adapters/storage/disk.ts'
import { diskContract } from '../../support/contracts/disk.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'
import { until } from '../../support/wait.ts'

const test = suite('system disk')

const make = async () => ({ disk: systemDisk, root: temporaryDirectory('disk') })

diskContract(test, make)

test('it removes a tree that is deeper than PATH_MAX, and read-only', async () => {
  const { disk, root } = await make()
  const deep = `tree/${`${'d'.repeat(200)}/`.repeat(30)}`
  execFileSync('sh', ['-c', 'mkdir -p "$0" && chmod -R a-w tree', deep], { cwd: root })
  await disk.removeTree(`${root}/tree`)
  assert.equal(await disk.list(root), [])
})

test('a file with a mode may be removed as soon as it exists', async () => {
  const { disk, root } = await make()
  const path = `${root}/task.pending`
  const watcher = watch(root, () => rmSync(path, { force: true }))
  try {
    for (let round = 0; round < 100; round += 1) await disk.writeFile(path, new Uint8Array(), 0o600)
    await until(() => !existsSync(path), { what: 'the removal of the file' })
  } finally {
    watcher.close()
  }
})

test.run()
