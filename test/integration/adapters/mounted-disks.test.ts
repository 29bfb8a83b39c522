/** Mount points and full disks, in a private mount namespace. */
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { destroyVolume } from '../../../actors/agent/resources/volumes.ts'
import { diskError, systemDisk } from '../../../src/adapters/storage/disk.ts'
import { removeTreeSync } from '../../../src/adapters/storage/remove-tree.ts'
import { syncToDisk } from '../../../src/adapters/storage/whole-file.ts'
import { programArgs } from '../../support/program.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const all = suite('mounted disks')
const mayMount = spawnSync('unshare', ['--mount', 'true']).status === 0
const test = all.skipIf(!mayMount && 'this needs the right to mount')
const program = fileURLToPath(new URL('../../support/storage-call.ts', import.meta.url))

/** In the script, `"$@"` runs storage-call.ts. */
function outputOf(script: string): string {
  const env = { ...process.env, D: temporaryDirectory('mounts') }
  const args = ['--mount', 'sh', '-ec', script, 'sh', process.execPath, ...programArgs(program)]
  const { stdout, stderr } = spawnSync('unshare', args, { env })
  removeTreeSync(env.D)
  return `${stdout}${stderr}`
}

for (const call of ['removeTree', 'removeTreeSync'])
  test(`${call} leaves what is mounted in a deep tree`, () => {
    const point = `"$D/a tree/${'b/'.repeat(60)}m"`
    const script = `mkdir -p ${point} $D/other "$D/a tree${`/${'a'.repeat(250)}`.repeat(20)}"
      touch $D/other/kept; mount --bind $D/other ${point}; ln -s . $D/link
      "$@" ${call} "$D/link/a tree"; ls $D/other`
    assert.is(outputOf(script), 'EBUSY\nkept\n')
  })

test('a full disk leaves no lock behind', () => {
  const script = `mount -t tmpfs -o size=64k full $D; head -c 65536 /dev/zero > $D/filler
    "$@" lock $D/lock; ls $D`
  assert.is(outputOf(script), 'ENOSPC\nfiller\n')
})

test('storage is saved to a file system that reports no size', () => {
  const script = `mount -t ramfs unsized $D; mkdir $D/data; echo row > $D/data/table
    "$@" packBeside $D/data; tar -xOf $D/data.tar volumes/data/table`
  assert.is(outputOf(script), 'row\n')
})

all('a file system must sync files, but need not sync directories', () => {
  // procfs can do neither.
  assert.not.throws(() => syncToDisk('/proc'))
  assert.throws(() => syncToDisk('/proc/version'), /EINVAL/)
})

all('a deep volume that cannot be deleted is marked', async () => {
  const workDir = temporaryDirectory('mounts')
  const cause = Object.assign(new Error('name too long'), { code: 'ENAMETOOLONG' })
  const disk = {
    ...systemDisk,
    removeTree: (path: string) => Promise.reject(diskError(cause, path)),
  }
  await destroyVolume({ disk, workDir, cx: { log() {} } }, { path: workDir, mounted: false })
  assert.is(readdirSync(`${workDir}/volumes/undeleted`).length, 1)
})

all.run()
