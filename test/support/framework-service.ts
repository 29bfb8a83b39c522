/** Follows "A framework as a service" of docs/develop/task-logins.md, as one step of a test on test hosts. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { program } from '../engines/programs.ts'
import type { Host } from './hosts/index.ts'
import { assert } from './suite.ts'
import { until } from './wait.ts'

const page = readFileSync(join(import.meta.dirname, '../../docs/develop/task-logins.md'), 'utf8')
const [install = '', copy = '', document = '', commands = ''] = [
  ...page.matchAll(/^```\w+\n(.*?)^```/gms),
].map(([, text]) => text)
const pinned = join(import.meta.dirname, '../engines/programs/nats-py.requirements.txt')
const patiently = { timeoutMs: 240_000, intervalMs: 2000 }

/** @param hosts of one cluster, with the Debian package; the first is a server */
export async function runFrameworkAsService(hosts: readonly Host[]): Promise<void> {
  const server = hosts[0]!
  // The hosts cannot reach PyPI, so this machine installs the same for them.
  assert.match(install, readFileSync(pinned, 'utf8').trim())
  const environment = program('nats-py')
  for (const host of hosts) await host.run(['ln', '-s', environment, '/opt/nats-py'])
  await server.run(copy)
  await server.write('/root/workers.toml', document)
  const [apply = '', ...looks] = commands.trim().split('\n')
  await server.run(apply)

  const workers = async () =>
    (await server.run('meseta task ls')).match(/^\d-[0-9a-f-]+ +TASK_RUNNING/gm)?.length ?? 0
  await until(async () => (await workers()) === 3, { what: 'three workers', ...patiently })
  const printed = await server.run(looks.join('\n'))
  assert.match(printed, /-workers +workers /)
  assert.match(printed, 'subscribed in epoch')

  const [, remove = ''] = /`(meseta service rm .*?)`/.exec(page) ?? []
  await server.run(remove)
  await until(async () => !/workers/.test(await server.run('meseta framework ls')), {
    what: 'the teardown',
    ...patiently,
  })
  assert.is(await workers(), 0)
}
