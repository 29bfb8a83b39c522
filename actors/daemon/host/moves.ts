/** Announces the move of a host to this machine, and then watches for its next move. */
import { unlessFull } from '../../../src/adapters/storage/full-disk.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import { ProblemLog } from '../../../src/host/daemon/problem-log.ts'
import { hasLeft, recordLeaving, witnessesOf } from '../../../src/host/files/identity.ts'
import { sendNotice } from '../../../src/host/files/notices.ts'
import { listOf } from '../../../src/host/files/requests.ts'
import { refreshRecord } from '../../../src/host/machine/record.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import type { Round } from '../periodic.ts'
import { periodic, releaseAtEnd } from '../periodic.ts'

const retryMs = 2000
/** Moves are rare, so hosts ask for them this many times less often than for the servers. */
const askFactor = 3

/** @param onLeft called when the host has moved on */
export function watchMoves({ host, log, waiting }: Daemon, onLeft: () => void): ChildSpec {
  return periodic('moves', 0, (cx) => {
    const problems = new ProblemLog(log, 'warn', 'cannot compare moves with the servers: ')
    let isArriving = host.record?.stage === 'arriving'
    let turn = cx.random.int(100)
    // A network card may be added while the host runs, and be the only one after the reboot.
    const noteHardware = () => refreshRecord(host.directory, host.ports)
    releaseAtEnd(cx, noteHardware)
    waiting.set('watchers', () => {
      const cause = problems.last && `: ${problems.last}`
      return isArriving ? { reason: `the servers do not know of the move yet${cause}` } : undefined
    })

    const announce: Round = async (signal) => {
      const notice = { event: 'moved', moves: host.record?.moves ?? 0 } as const
      const { moves } = await sendNotice(host, host.login!.file, notice)
      signal.throwIfAborted()
      host.bindToMachine({ moves, stage: undefined })
      isArriving = false
      return retryMs
    }

    const look: Round = async (signal) => {
      const servers = witnessesOf(host)
      const trust = { ca: host.file?.certificate ?? '' }
      const list = await listOf(host, servers[turn++ % servers.length]!, trust, {
        isRepeated: true,
      })
      signal.throwIfAborted()
      noteHardware()
      if (list === undefined) return retryMs
      if (hasLeft(host, list)) {
        // The machine must give way even if it cannot record why.
        unlessFull(() => recordLeaving(host))
        onLeft()
      }
      return askFactor * list.again_ms
    }

    return (signal) =>
      (isArriving ? announce : look)(signal).catch((error: unknown) => {
        if (!signal.aborted) problems.report(error)
        return retryMs
      })
  })
}
