/** The daemon finds a real process that holds the resolver's lock, and has written no status. */
import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { systemResolver } from '../../src/host/daemon/resolver.ts'
import { Host } from '../../src/host/files/host.ts'
import { resolverFiles } from '../../src/host/files/identity.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the watch on the resolver')

test('a resolver that hangs before its first status is found by its lock', async () => {
  const host = new Host(temporaryDirectory('host'), {})
  const { lock, table } = resolverFiles(host)
  const resolver = systemResolver(host)
  mkdirSync(dirname(lock), { recursive: true })
  writeFileSync(table, '{}')
  assert.is(await resolver.lockHolder(), undefined)
  const job = JSON.stringify({ directory: dirname(lock) })
  const hung = spawn('flock', ['--no-fork', lock, 'sh', '-c', 'read line', job])
  try {
    assert.is(await until(() => resolver.lockHolder(), { what: 'the lock' }), hung.pid)
    assert.is(await resolver.status(), undefined)
  } finally {
    hung.kill('SIGKILL')
  }
})

test.run()
