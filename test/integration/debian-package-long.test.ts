/** The Debian package on a host with systemd. packages-long.test.ts goes further before a release. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('the Debian package')
const onHosts = test.skipIf(hostsProblem() ?? (process.arch !== 'x64' && 'this needs x86-64'))
const build = resolve(import.meta.dirname, '../../src/packages/build.mjs')

onHosts('it installs with the pinned Node, and runs a task', { timeoutMs: 600_000 }, async () => {
  const args = [build, '--only-deb', temporaryDirectory('package')]
  const env = { ...process.env, DPKG_DEB_COMPRESSOR_LEVEL: '0' }
  const { stdout } = await promisify(execFile)(process.execPath, args, { env })
  const hosts = new Hosts()
  try {
    const host = (await hosts.add(1, { empty: true }))[0]!
    await host.copy(stdout.trim(), '/root')
    await host.run('dpkg --force-unsafe-io -i /root/meseta_*.deb && rm /root/meseta_*.deb')
    const version = (await host.run('/usr/lib/meseta/lib/node --version')).trim()
    assert.match(
      readFileSync(resolve(build, '../pinned-node.json'), 'utf8'),
      `nodejs ==${version.slice(1)} `,
    )
    assert.match(
      await host.run('ls /usr/lib/meseta/lib/dist/src/cli/bundles'),
      `commands.${version}`,
    )
    await host.makeCommandsPatient()
    await host.run('meseta init')
    assert.match(await host.run('meseta run -- hostname'), /^h1$/m)
  } finally {
    await hosts.close()
  }
})

test.run()
