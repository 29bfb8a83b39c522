/**
 * One run of real daemons on simulated computers: a new cluster, and then some changes under
 * faults.
 *
 * The changes are joins, removals, lost servers, revocations, new keys and addresses, clones,
 * restores, hanging processes and failing backups. A fault strikes just before a write. The
 * operator repeats a failed command, and adds `--replace` if the message says so.
 *
 * The models in twins/ act on the files and command lines that the daemons give them. This world
 * has no tasks, no HTTP tokens and no wrong clocks.
 */
import { pick } from '../chance.ts'
import { failureOf } from '../history.ts'
import type { Outcome, RunOptions } from '../outcome.ts'
import { scheduleBackups } from './backups.ts'
import { changes, foundCluster } from './changes.ts'
import { Operator } from './operator.ts'
import { World } from './world.ts'

const changesPerRun = 2
const checkEveryMs = 1000
const runMsMax = 3_600_000

type Story = (operator: Operator) => Promise<void>

/** @param story what the operator does. Default: what the seed draws */
export async function runServers(
  seed: string,
  options: RunOptions = {},
  story: Story = drawnStory,
): Promise<Outcome> {
  const world = new World(seed, options.print)
  const operator = new Operator(world)
  const { clock, trace, situations } = world
  const fail = (error: unknown) => {
    world.failure ??= error
  }
  const checkRegularly = () => {
    operator.rules.check()
    clock.setTimeout(checkRegularly, checkEveryMs)
  }
  world.onProcessChange = () => operator.rules.check()
  checkRegularly()
  let isOver = false
  const end = () => (isOver = true)
  if (options.until !== undefined) clock.setTimeout(end, 1000 * options.until)
  process.on('unhandledRejection', fail)
  story(operator).then(end, fail)
  await clock.advanceUntil(() => isOver || world.failure !== undefined, runMsMax).catch(fail)
  process.off('unhandledRejection', fail)
  return {
    failure:
      world.failure === undefined ? undefined : failureOf(world.failure, world.nowMs, 'changes'),
    hash: trace.hash,
    simulatedMs: world.nowMs,
    faults: operator.faults.count,
    situations,
    lines: trace.lines,
  }
}

async function drawnStory(operator: Operator): Promise<void> {
  const { world } = operator
  await foundCluster(operator)
  await operator.settle()
  if (world.oneIn(2)) scheduleBackups(operator.anyServer())
  for (let left = changesPerRun; left > 0; left--) {
    const possible = Object.entries(changes).filter(
      ([name, { serversMin }]) =>
        serversMin <= operator.servers.length && !world.situations.has(name),
    )
    const [name, change] = pick(world.random, possible)
    world.meet(name, 'operator')
    await change.run(operator)
    await operator.settle()
  }
}
