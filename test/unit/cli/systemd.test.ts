/** A node under systemd. A script takes the place of `systemd-notify`. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { serviceManager } from '../../../src/host/node/systemd.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'
import { until } from '../../support/wait.ts'

const test = suite('service manager')

/** An environment as systemd gives it, and what was reported in it. */
function service(script: string, more: Record<string, string> = {}) {
  const directory = temporaryDirectory('service')
  const heard = join(directory, 'heard')
  writeFileSync(heard, '')
  writeFileSync(join(directory, 'systemd-notify'), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const env = {
    PATH: `${directory}:${process.env.PATH}`,
    HEARD: heard,
    NOTIFY_SOCKET: '/run/systemd/notify',
    SYSTEMD_EXEC_PID: String(process.pid),
    ...more,
  }
  return { env, heard: () => readFileSync(heard, 'utf8') }
}
const listen = 'echo "$NOTIFY_SOCKET: $*" >>"$HEARD"'
const noFault = (problem: string) => assert.unreachable(problem)

test('a node reports that it waits, is ready, lives and stops', async () => {
  const { env, heard } = service(listen, { WATCHDOG_USEC: '60000' })
  const systemd = serviceManager(env, noFault)
  assert.is('NOTIFY_SOCKET' in env, false, 'tasks must not report')
  systemd.status('waiting for the broker')
  systemd.ready('m1 is up')
  await until(() => heard().includes('WATCHDOG=1'), { what: 'a sign of life' })
  await systemd.stopping()
  const socket = '/run/systemd/notify'
  const lines = heard().split('\n')
  assert.equal(lines.slice(0, 2), [
    `${socket}: STATUS=waiting for the broker`,
    `${socket}: READY=1 STATUS=m1 is up`,
  ])
  assert.ok(lines.includes(`${socket}: STOPPING=1 STATUS=stopping`))
})

test('a node that somebody starts inside of a service does not report for that service', async () => {
  const { env, heard } = service(listen, { SYSTEMD_EXEC_PID: '1' })
  const systemd = serviceManager(env, noFault)
  systemd.ready('m1 is up')
  await systemd.stopping()
  assert.is(heard(), '')
})

test('a report that fails is logged with its reason', async () => {
  const { env } = service('echo "no such socket" >&2; exit 1')
  const problems: string[] = []
  await serviceManager(env, (problem) => problems.push(problem)).stopping()
  assert.equal(problems, ['systemd-notify: no such socket'])
})

test.run()
