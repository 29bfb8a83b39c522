/** Getting a broker without root, from a stand-in for the releases of the NATS project. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { chmodSync, existsSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { cachedBroker, downloadBroker, fromRelease } from '../../src/adapters/nats/broker-cache.mjs'
import { pathWithOwnNode } from '../../src/host/up/own-node.ts'
import { programProblem } from '../support/needs.ts'
import { project } from '../support/project.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite("the programs on a user's machine")
const withCurl = test.skipIf(programProblem('curl'))
const absent = { name: 'nowhere', proof: '', get: () => Promise.reject(new Error('it has none')) }

/** Resolves with all that the download said, and whether its program has run. */
async function download(version: string, sum?: string) {
  const folder = project({})
  Object.assign(process.env, { XDG_CACHE_HOME: folder, no_proxy: '*' })
  const archiveOf = (stem: string) => {
    project({ [`${stem}/nats-server`]: `#!/bin/sh\n: >${folder}/ran\necho v${version}` }, folder)
    chmodSync(join(folder, stem, 'nats-server'), 0o755)
    return execFileSync('tar', ['czf', '-', stem], { cwd: folder })
  }
  let archive: Buffer | undefined
  const server = createServer(({ url = '' }, response) => {
    const stem = `nats-server-${url.split('/')[1]}-${process.platform}-${process.arch.replace('x64', 'amd64')}`
    archive ??= archiveOf(stem)
    const line = `${sum ?? createHash('sha256').update(archive).digest('hex')}  ${stem}.tar.gz\n`
    response.end(url.endsWith('SHA256SUMS') ? line : archive)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const lines: string[] = []
  const sources = [absent, fromRelease(`http://127.0.0.1:${server.address().port}`)]
  await downloadBroker((line) => lines.push(line), sources).catch(({ message }) =>
    lines.push(message),
  )
  server.close()
  return { said: lines.join('\n'), hasRun: existsSync(join(folder, 'ran')) }
}

withCurl(
  'a broker comes from the first source that has it, and the user hears how it was verified',
  async () => {
    const { said } = await download('2.15.1')
    assert.match(said, `installed nats-server 2.15.1 as ${cachedBroker()}, verified by the SHA-256`)
  },
)

withCurl('a broker with the wrong checksum is neither run nor kept', async () => {
  const { said, hasRun } = await download('2.15.1', '0'.repeat(64))
  assert.match(said, /nowhere: it has none\n.*does not have the checksum/)
  assert.equal([hasRun, cachedBroker()], [false, undefined])
})

withCurl('a broker that is too old is not kept', async () => {
  assert.match((await download('2.7.4')).said, 'needs 2.9 or later')
  assert.is(cachedBroker(), undefined)
})

test("tasks get the Node behind the user's shim, but no other program from its folder", () => {
  const own = project({ node: '-> /bin/echo', true: '-> /bin/false' })
  const shims = project({})
  writeFileSync(join(shims, 'node'), `#!/bin/sh\necho ${own}/node`, { mode: 0o755 })
  const env = { PATH: pathWithOwnNode(`${shims}:/usr/bin`, project({}), () => {}) }
  assert.is(`${execFileSync('sh', ['-c', 'env true && node own'], { env })}`, 'own\n')
})

test.run()
