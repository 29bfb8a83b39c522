/** Commands that get a folder leave the user's files in it alone. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { takeWorkDirectory } from '../../../src/host/up/work-directory.ts'
import { recordOwner, refuseOtherResults } from '../../../src/submit/results-folder.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite("the user's files")

function folderWith(...files: string[]): string {
  const folder = temporaryDirectory('own')
  for (const path of files.map((file) => join(folder, file))) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, 'mine')
  }
  return folder
}

function take(work_dir: string): string[] {
  const flags = { temporary: false, once: false, reset: false, yes: false }
  takeWorkDirectory({ cluster: 'meseta', work_dir, ...flags }, {})
  return readdirSync(work_dir)
}

test('--results refuses other files in the folders of its tasks, and only there', () => {
  assert.throws(() => refuseOtherResults(folderWith('0/r.txt'), {}), /0 has files/)
  const folder = folderWith('notes', '2/r.txt')
  const run = { id: 'fit@a.1' }
  assert.not.throws(() => refuseOtherResults(folder, run, [0, 1]))
  assert.throws(() => refuseOtherResults(folder, run, [0, 1, 2]), /2 has files/)
  recordOwner(folder, run)
  assert.not.throws(() => refuseOtherResults(folder, run, [0, 1, 2]))
})

test('up refuses a folder with files that a cluster would write over, and adds nothing', () => {
  const folder = folderWith('hosts', 'nats-server.conf', 'notes')
  assert.throws(() => take(folder), /would write over its hosts, nats-server\.conf$/)
  assert.equal(readdirSync(folder), ['hosts', 'nats-server.conf', 'notes'])
})

test("up takes an empty folder, one with unrelated files, and a cluster's of any age", () => {
  assert.equal(take(folderWith()), ['logs', 'up.lock'])
  assert.equal(take(folderWith('notes')), ['logs', 'notes', 'up.lock'])
  assert.equal(take(folderWith('hosts', 'up.lock')), ['hosts', 'logs', 'up.lock'])
  assert.equal(take(folderWith('hosts', 'master-1/log')), ['hosts', 'logs', 'master-1', 'up.lock'])
})

test.run()
