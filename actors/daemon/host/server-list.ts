/** Keeps the host's list of servers up to date: for the next start of a node, for executors, and for commands. */
import type { ServerList } from '../../../protocol/hosts/servers.ts'
import { isLater } from '../../../protocol/hosts/servers.ts'
import { isNoSpace } from '../../../src/adapters/storage/disk.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import type { HostFile } from '../../../src/host/files/host.ts'
import { listOf } from '../../../src/host/files/requests.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { addressText } from '../../../src/security/servers/server.ts'
import { periodic } from '../periodic.ts'
import type { NodeProcess } from './node-process.ts'

const retryMs = 2000
/** A node without a broker asks at least this often, however large the cluster is. */
const cutOffMs = 8000

/** @param onList gets the answer of each server that has proven who it is */
export function followServers(
  { host, log }: Daemon,
  name: string,
  { certificate: ca }: HostFile,
  node: NodeProcess,
  onList?: (list: ServerList) => void,
): ChildSpec {
  return periodic(`${name}-servers`, 0, (cx) => {
    const problems = new ProblemLog(log, 'warn', 'cannot save the list of servers: ')
    // Hosts begin with different servers.
    let turn = cx.random.int(100)
    let told = host.list!
    let isConfigStale = false
    /** The rest of the pause that the servers have asked for. */
    let restMs = 0

    function adopt(list: ServerList): void {
      if (replaces(list, told)) {
        node.tellServers(list)
        told = list
      }
      // The follower of another node may have saved the list.
      if (!replaces(list, host.list!)) return
      // The list comes last, so that a crash or a full disk makes the next round repeat both writes.
      try {
        host.writeConfig(host.server, list)
      } catch (error) {
        if (isNoSpace(error)) throw error
        // The settings may be read-only or invalid. The next start must still find the servers.
        isConfigStale = true
      }
      host.saveList(list)
      log.write('info', `the servers are now ${summaryOf(list)}`)
    }

    function pause(ms: number): number {
      restMs = Math.max(0, ms - cutOffMs)
      return ms - restMs
    }

    return async (signal) => {
      if (restMs > 0 && node.isConnected) return pause(restMs)
      let list: ServerList | undefined
      try {
        const { servers } = host.list!
        const server = servers[turn++ % servers.length]!
        list = await listOf(host, server, { ca }, { isRepeated: true })
        if (list === undefined || signal.aborted) return pause(retryMs)
        onList?.(list)
        adopt(list)
        node.restartUnlessKnown(server)
        if (isConfigStale) host.writeConfig()
        isConfigStale = false
        problems.note('')
      } catch (error) {
        problems.report(error)
      }
      return pause(list?.again_ms ?? retryMs)
    }
  })
}

function replaces(list: ServerList, known: ServerList): boolean {
  return isLater(list, known) && summaryOf(list) !== summaryOf(known)
}

/** Leaves out the version, which also changes with each login. */
function summaryOf({ generation, servers }: ServerList): string {
  const all = servers.map((server) => `${server.id} (${addressText(server)})`).join(', ')
  return generation ? `${all}, of generation ${generation}` : all
}
