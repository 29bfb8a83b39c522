/**
 * Ends all that a host runs on its machine, and takes back what it has changed in the kernel. That needs
 * no cluster, and deletes no data. Each step can be repeated.
 */

import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync, rmSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { poll, realTime } from '../../base/time.ts'
import { documentOf, namesFiles, type ResolverStatus } from '../../names/directory.ts'
import { Resolver } from '../../names/resolver.ts'
import { type Host, isRoot, systemHostDirectory } from '../files/host.ts'
import { agentDirectory } from '../files/identity.ts'
import { systemctl, unit } from '../files/unit.ts'
import { stopDaemon } from './launch.ts'
import { removeShared } from './shared-by-agents.ts'
import { endTasks, unmount } from './wipe.ts'

type Note = (line: string) => void

/** The package's units for nodes that run without the daemon. */
const nodeUnits = ['meseta-agent.service', 'meseta-master.service']
const resolverEndMs = 10_000

/**
 * Resolves with the id of its agent.
 * @param withNodes whether the nodes in the other units of the package end too
 * @param disable whether the units must not start at the next boot either
 */
export async function teardown(
  host: Host,
  note: Note,
  { withNodes = false, disable = true } = {},
): Promise<string | undefined> {
  // A host in another directory is a guest: the units, and what all agents share, are not its own.
  const ownsMachine = isRoot() && host.directory === systemHostDirectory
  const others = ownsMachine && withNodes ? [...nodeUnits, 'meseta@*.service'] : []
  note('stopping the daemon and the tasks ...')
  await stopDaemon(host, { forGood: disable })
  for (const name of others) {
    systemctl('stop', name)
    if (disable) systemctl('disable', name.replace('*', ''))
  }
  const agent_id = await endTasks(host)
  const agent = agentDirectory(host)
  await endResolver(join(agent, 'names'), note)
  // A process that has escaped from its task is still in the unit. systemd removes the empty groups.
  if (ownsMachine) for (const name of [unit, ...others]) systemctl('kill', '--signal=KILL', name)
  // Only agents mount something there. Elsewhere, the operator may have.
  for (const path of [join(agent, 'slaves'), join(agent, 'containers')])
    if (existsSync(path)) unmount(realpathSync(path), false)
  if (ownsMachine) await removeShared(note)
  return agent_id
}

/** The resolver ends when its table is gone. One that hangs, or was killed, has left its rules. */
async function endResolver(directory: string, note: Note): Promise<void> {
  const files = namesFiles(directory)
  if (!existsSync(files.lock)) return
  rmSync(files.table, { force: true })
  const runs = () => spawnSync('flock', ['--nonblock', files.lock, 'true']).status === 1
  await poll(realTime, { everyMs: 100, forMs: resolverEndMs }, () => !runs())
  const status = await documentOf<ResolverStatus>(files.status, { readFile })
  // A copied directory has the status of the original, whose rules must stay.
  if (status?.job.directory !== directory) return
  if (runs()) process.kill(status.pid, 'SIGKILL')
  // One that was ended while tasks ran has left their network policy.
  if (status.holdsRange || status.policy !== undefined)
    await new Resolver(status.job, note).remove()
}
