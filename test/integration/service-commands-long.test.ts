/** What the commands tell about a service's past and future: real processes, real commands. */
import { writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { clusterFor } from '../support/cluster.ts'
import { Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('commands about services')
const directory = temporaryDirectory('service-commands')
const cluster = clusterFor(test, { agents: 1 })
const slow = { timeoutMs: 240_000 }
let node: Running | undefined

const begin = (...args: string[]) => new Running(args, { MESETA_NATS_URL: cluster().natsUrl })

async function meseta(line: string, code = 0): Promise<string> {
  const ended = await begin(...line.split(' ')).ended
  assert.is(ended.code, code, `${line}\n${ended.stdout}${ended.stderr}`)
  return ended.stdout + ended.stderr
}

function file(text: string): string {
  const path = join(directory, 'web.toml')
  writeFileSync(path, text)
  return path
}

test.before(async () => {
  node = begin('start', '--name', 's1', 'scheduler', '--work-dir', directory)
  await node.says(/became the leading scheduler/)
})
test.after(async () => {
  node?.child.kill('SIGTERM')
  await node?.ended
})

const good = '[service.web]\ncommand = "exec sleep 1000"\nupdate = { healthy_after = 0 }\n'

test('a failed update leaves its exit code, its output and its version', slow, async () => {
  await meseta(`service update ${file(good)}`)
  const broken = file(`[service.web]
command = "echo no database >&2; exit 7"
description = "new"
update = { healthy_after = "1h", failures = 1 }`)
  const plan = await meseta(`plan ${broken}`)
  assert.match(plan, '"exec sleep 1000" -> "echo no database >&2; exit 7"  (restarts instances)')
  assert.match(plan, 'description: (not set) -> "new"\n')
  await meseta(`service update ${broken}`, 1)

  const info = await meseta('service info web')
  assert.match(info, /Recent failures:\n.*\n +0 +7 +\S+ +2 /)
  assert.match(info, /Last lines of stderr of web-0-\w+:\n(.*\n)* {2}no database\n/)
  const [, logs = ''] = /meseta (service logs .*)/.exec(info) ?? []
  assert.match(await meseta(logs), 'no database')

  const history = await meseta('service history web')
  assert.match(history, new RegExp(`1 +yes .* ${userInfo().username}@\\S+ +worked\n`))
  assert.match(history, /2 +- .* failed: instance 0 failed once/)
  assert.match(history, 'version 1 -> 2\n  command: "exec sleep 1000" -> ')

  // The earlier failure is not that of this command.
  await meseta(`service update ${file(await meseta('service export web'))}`)
  assert.is(await meseta('service export web'), `${good}count = 1\nuser = "meseta-task"\n`)
  assert.match(await meseta('service rebalance web'), 'stays as it is')
})

test('service exec enters an instance, and exits with the code of its command', slow, async () => {
  await meseta(`service update ${file(`${good}count = 2`)}`)
  const isUp = async () => /2 running/.test(await meseta('service info web'))
  await until(isUp, { what: 'two instances', timeoutMs: 120_000, intervalMs: 500 })
  assert.is(await meseta('service exec web --index 1 -- printenv MESETA_INDEX'), '1\n')
  await meseta('service exec web -- ls --no-such-option', 2)
  assert.match(await meseta('service exec web --index 2 true', 1), 'no instance 2 that is running')
})

test('plan and apply say at once that an update has no room', slow, async () => {
  const single = (seconds: number) =>
    file(`[service.single]
command = "exec sleep ${seconds}"
place = { max_per = { host = 1 } }
update = { healthy_after = 0 }`)
  await meseta(`service update ${single(1000)}`)
  for (const command of ['plan', 'apply'])
    assert.match(
      await meseta(`${command} ${single(2000)}`),
      /cannot be updated: .*min_available = 0/,
    )
})

test.run()
