/**
 * What every system that keeps data must survive. One client writes from the first test to the last.
 *
 * The client is a program that uses the system's own library. It writes the numbers 1, 2, 3, ... and prints
 * `acknowledged N` for each that the system has confirmed. It outlives errors. When its input ends, it stops writing,
 * prints `found N` for each number that the system holds, and exits with 0.
 */
import type { Host, Started } from '../../support/hosts/index.ts'
import { assert } from '../../support/suite.ts'
import { type Cluster, soon } from './cluster.ts'

export interface System {
  /** The service with the three members. */
  readonly service: string
  /** Installs the system, applies its document, and resolves with the client's line for the shell. */
  setUp(): Promise<string>
  /**
   * The manual's steps to replace a member whose host is gone for good; `wipe` does those that all systems share.
   * With it, the cluster needs a fourth agent.
   */
  replace?(index: number, wipe: () => Promise<void>): Promise<void>
}

/** So many writes must succeed in each state of the system. */
const batch = 20

/** Adds the tests. */
export function keepsAcknowledgedWrites(cluster: Cluster, system: System): void {
  const { service, replace } = system
  let client: Started

  const numbers = (word: string) =>
    [...client.stdout.matchAll(new RegExp(`^${word} (\\d+)\\n`, 'gm'))].map(([, each]) => each)
  const tasks = async () =>
    (await cluster.instances(service)).sort((a, b) => a.index - b.index).map((each) => each.task_id)

  async function takesWrites(): Promise<void> {
    const wanted = numbers('acknowledged').length + batch
    const hasEnded = () => client.child.exitCode !== null
    await soon('more writes', () => hasEnded() || numbers('acknowledged').length >= wanted)
    assert.not(hasEnded(), `the client has ended:\n${client.stderr}`)
  }

  /** Waits until the scheduler knows that the member's task is a new one, and that is healthy. */
  async function returns(index: number, before: readonly string[]): Promise<void> {
    await soon(`another task of member ${index}`, async () => {
      const now = await tasks()
      return now.length === before.length && now[index] !== before[index]
    })
    await cluster.healthy(service)
    const others = (ids: readonly string[]) => ids.filter((_, each) => each !== index)
    assert.equal(others(await tasks()), others(before), 'the other members keep running')
    await takesWrites()
  }

  /** Takes the host of a member away, and resolves with it once the others have shown that they cope. */
  async function lose(index: number, fault: (host: Host) => Promise<void>): Promise<Host> {
    const host = await cluster.hostOf(service, index)
    await fault(host)
    await takesWrites()
    await soon('the other members to be healthy', async () =>
      (await cluster.instances(service)).every(
        (each) => each.index === index || each.state === 'available',
      ),
    )
    cluster.say(`${service} takes writes without member ${index}`)
    return host
  }

  cluster.test('three members on three hosts take writes, and none runs as root', async () => {
    const line = await system.setUp()
    await cluster.healthy(service)
    const hosts = await Promise.all([0, 1, 2].map((index) => cluster.hostOf(service, index)))
    assert.is(new Set(hosts).size, 3)
    for (const host of hosts) assert.not.match(await host.run('ps -C java -o user='), /root/)
    // The host of member 2 is the one that stays on.
    client = cluster.start(line, { on: hosts[2]!, options: '--interactive' })
    await takesWrites()
  })

  cluster.test('the members restart one by one', async () => {
    const before = await tasks()
    await cluster.meseta(`service restart ${service}`)
    const after = await tasks()
    assert.is(new Set([...before, ...after]).size, 6)
    const { failures } = await cluster.json<{ failures: object[] }>(`service info ${service}`)
    assert.equal(failures, [])
    await takesWrites()
  })

  cluster.test('writes go on while a host has no power, and its member returns', async () => {
    const before = await tasks()
    const host = await lose(0, (each) => each.powerOff())
    await host.powerOn()
    await returns(0, before)
  })

  if (replace !== undefined) {
    cluster.test('a member whose host is gone for good is replaced', async () => {
      const before = await tasks()
      const host = await lose(1, (each) => each.wipe())
      await replace(1, async () => {
        await cluster.meseta(`agent gone ${host.name} --yes`)
        await cluster.meseta(`service wipe ${service} 1 --yes`)
        await returns(1, before)
      })
    })
  }

  cluster.test('every acknowledged write is read back', async () => {
    client.child.stdin.end()
    const { code, stderr } = await client.ended
    assert.is(code, 0, stderr)
    const acknowledged = numbers('acknowledged')
    const found = new Set(numbers('found'))
    assert.equal(
      acknowledged.filter((number) => !found.has(number)),
      [],
    )
    const failed = Math.max(...acknowledged.map(Number)) - acknowledged.length
    cluster.say(`${acknowledged.length} writes were acknowledged, and ${failed} were not`)
  })
}
