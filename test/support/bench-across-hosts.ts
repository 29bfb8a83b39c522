/** The manual's benchmark across hosts, as one step of a test on test hosts. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Host } from './hosts/index.ts'
import { assert } from './suite.ts'
import { until } from './wait.ts'

const manual = readFileSync(join(import.meta.dirname, '../../docs/develop/bench.md'), 'utf8')
const small =
  'export MESETA_BENCH_OFFERS_AGENTS=20 MESETA_BENCH_OFFERS_DURATION=500ms MESETA_BENCH_OFFERS_RUNS=1'

/**
 * Types the command of the manual on the first host, and checks its result and that nothing remains.
 * @param hosts three of one cluster, each with an agent that has 1 cpu and 544 MB free
 */
export async function benchAcrossHosts(hosts: readonly Host[]): Promise<void> {
  const server = hosts[0]!
  const [, command] = /^## Across hosts\n.*?^```sh\n(.*?)\n```/ms.exec(manual) ?? []
  assert.ok(command, 'the manual has the command')
  const printed = await server.run(`${small}\n${command}`)

  const placed = /^Hosts: broker and agents on (\S+), master on (\S+), frameworks on (\S+)\.$/m
  assert.equal(placed.exec(printed)?.slice(1).sort(), hosts.map(({ name }) => name).sort(), printed)
  assert.match(printed, /^20 agents +[1-9][\d,]* +- +±[\d.]+% +[1-9][\d,]* +[\d.]+%$/m)
  assert.match(
    printed,
    /^ +AGENTS +BROKER +FRAMEWORKS +MASTER\n20 agents( +[\d.,]+ µs \([\d.]+%\)){4}$/m,
  )

  assert.not.match(await server.run('meseta job ls -o name; meseta secret ls -o name'), 'bench-')
  const left = (host: Host) =>
    host.run("ps -eo args | grep -E 'meseta-benc[h]-|bench worke[r]' || :")
  const isClean = async () => (await Promise.all(hosts.map(left))).join('').trim() === ''
  await until(isClean, {
    what: "the end of the benchmark's processes",
    timeoutMs: 120_000,
    intervalMs: 500,
  })
}
