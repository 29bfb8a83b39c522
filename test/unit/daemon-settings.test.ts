/** The settings of the daemon come from the file of its host, wherever that is. */
import { writeFileSync } from 'node:fs'
import { Host } from '../../src/host/files/host.ts'
import { hangTimeoutOf } from '../../src/host/files/settings.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('settings of the daemon')

function timeoutWith(settings?: string, env = {}) {
  const host = new Host(temporaryDirectory('host'), {})
  if (settings !== undefined) writeFileSync(host.config, settings)
  return hangTimeoutOf(host, env)
}

test('a process may be silent for 20 s, unless the file or a variable says otherwise', () => {
  assert.is(timeoutWith(), 20_000)
  assert.is(timeoutWith('[daemon]\nhang_timeout_ms = 0\n'), 0)
  assert.is(timeoutWith('', { MESETA_DAEMON_HANG_TIMEOUT_MS: '7000' }), 7000)
})

test('a value that is not a time is refused', () => {
  assert.throws(() => timeoutWith('[daemon]\nhang_timeout_ms = "soon"\n'), /hang_timeout_ms/)
})

test.run()
