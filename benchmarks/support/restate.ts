/**
 * Three nodes of Restate and one process with its handler, for comparison. Each write is on two disks before its
 * answer, as in Meseta. It keeps no journals of ended calls, since Meseta keeps none, and has one partition for
 * each node, which is faster on few cores.
 *
 * Restate looks for updates whatever its settings, so it must have no network but loopback.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freePort } from '../../src/host/up/occupied.ts'

const handler = `
const restate = require('@restatedev/restate-sdk')
const put = async (cx, { text }) => {
  const changes = ((await cx.get('note'))?.changes ?? 0) + 1
  cx.set('note', { text, changes })
  return changes
}
restate.serve({ services: [restate.object({ name: 'note', handlers: { put } })], port: Number(process.argv[1]) })
`

/** @param project a folder whose node_modules has `@restatedev/restate-server` and `restate-sdk` */
export async function startRestate(project: string, directory: string) {
  if (Object.keys(networkInterfaces()).some((name) => name !== 'lo'))
    throw new Error('Restate may run only in a network namespace with nothing but loopback')
  const three = async () => [await freePort(0), await freePort(0), await freePort(0)]
  const fabric = await three()
  const admin = await three()
  const ports = await three()
  const handlerPort = await freePort(0)
  const server = join(
    project,
    `node_modules/@restatedev/restate-server-linux-${process.arch}/bin/restate-server`,
  )
  const env = { ...process.env, RESTATE_LOGGING: 'WARN' }
  const processes: ChildProcess[] = [
    spawn(process.execPath, ['-e', handler, String(handlerPort)], {
      cwd: project,
      env,
      stdio: 'ignore',
    }),
  ]
  for (const index of [0, 1, 2]) {
    const file = join(directory, `restate-${index}.toml`)
    writeFileSync(
      file,
      `node-name = "restate-${index}"
      base-dir = ${JSON.stringify(directory)}
      disable-telemetry = true
      log-filter = "warn"
      listen-mode = "tcp"
      bind-address = "127.0.0.1:${fabric[index]}"
      advertised-address = "http://127.0.0.1:${fabric[index]}"
      auto-provision = ${index === 0}
      default-replication = 2
      default-num-partitions = 3
      default-journal-retention = "0s"
      default-idempotency-retention = "0s"
      metadata-client.addresses = ${JSON.stringify(fabric.map((port) => `http://127.0.0.1:${port}`))}
      admin.bind-address = "127.0.0.1:${admin[index]}"
      ingress.bind-address = "127.0.0.1:${ports[index]}"`,
    )
    processes.push(spawn(server, ['--no-logo', '--config-file', file], { stdio: 'ignore' }))
  }
  const stop = () => {
    for (const each of processes) each.kill('SIGKILL')
  }
  process.once('exit', stop)
  const registration = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ uri: `http://127.0.0.1:${handlerPort}` }),
  }
  const register = () =>
    fetch(`http://127.0.0.1:${admin[0]}/deployments`, registration).catch(() => undefined)
  for (let attempt = 1; !(await register())?.ok; attempt++) {
    if (attempt === 120) throw new Error('Restate has not started')
    await pause(500)
  }
  return { ports, pids: processes.map(({ pid }) => pid ?? 0), stop }
}
