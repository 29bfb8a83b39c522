/** The packages for hosts without Node, unpacked and run. */
import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('packages')
const run = promisify(execFile)
const build = resolve(import.meta.dirname, '..', '..', 'src', 'packages', 'build.mjs')
const directory = temporaryDirectory('packages')
const slow = { timeoutMs: 400_000 }
/** Of a host without Node. */
const env = { PATH: '/usr/sbin:/sbin:/bin', HOME: directory }

function file(ending: string): string {
  const name = readdirSync(directory).find((each) => each.endsWith(ending))
  assert.ok(name, `a file *${ending}`)
  return join(directory, name)
}

test('the archive runs a cluster from any folder', slow, async () => {
  // Without these, it spends most of its time on compression.
  const fast = { GZIP: '-1', DPKG_DEB_COMPRESSOR_LEVEL: '1' }
  await run(process.execPath, [build, directory], { env: { ...process.env, ...fast } })
  const place = join(directory, 'unpacked')
  mkdirSync(place)
  await run('tar', ['xzf', file('.tar.gz'), '-C', place, '--strip-components=1'])
  const { stdout } = await run(join(place, 'bin', 'meseta'), ['up', '--demo', '--once'], { env })
  assert.match(stdout, /12 of 12 tasks finished/)
})

test(
  'the Debian package holds the command, and units that let tasks outlive the agent',
  slow,
  async () => {
    const place = join(directory, 'installed')
    await run('dpkg-deb', ['-x', file('.deb'), place])
    const { stdout } = await run(join(place, 'usr', 'bin', 'meseta'), ['version'], { env })
    assert.match(stdout, /^meseta \d/)
    const unit = readFileSync(join(place, 'lib/systemd/system/meseta-agent.service'), 'utf8')
    assert.match(unit, /^KillMode=process$/m)
  },
)

test.run()
