/**
 * Installs the Debian package on Debian 13 with only cgroups v2, and checks limits, an image and a reboot there
 * (checks.sh). It needs root on Debian, on x86-64.
 */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { find, fromDebian } from '../../src/packages/installers.mjs'
import { temporaryDirectory } from '../support/temp.ts'
import { testedPackage } from '../upgrade/packages.ts'

const work = temporaryDirectory('debian')
const root = join(work, 'root')

function run(script: string, ...args: readonly string[]): void {
  execFileSync(join(import.meta.dirname, script), [root, ...args], { stdio: 'inherit' })
}

const hasTools = ['mmdebstrap', 'mkfs.ext4'].every((name) => find(name) !== undefined)
const problem = hasTools ? undefined : fromDebian(['mmdebstrap', 'e2fsprogs'])
if (problem !== undefined) throw new Error(`cannot install mmdebstrap: ${problem}`)

mkdirSync(join(work, 'share'))
copyFileSync(await testedPackage(), join(work, 'share', 'meseta.deb'))
run('root.sh')
run('guest.sh', work, 'disk')
run('guest.sh', work, 'boot', 'installation')
run('guest.sh', work, 'boot', 'after_reboot')
run('guest.sh', work, 'boot', 'without_memory', 'cgroup_disable=memory')
