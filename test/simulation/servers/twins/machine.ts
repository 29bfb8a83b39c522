/** The machine of a simulated computer, and the ports that only its daemon has. */
import type { HealthReport } from '../../../../protocol/operator/index.ts'
import { subjects } from '../../../../protocol/subjects.ts'
import type { BrokerClient, DaemonPorts } from '../../../../src/host/daemon/context.ts'
import type { ResolverPort } from '../../../../src/host/daemon/resolver.ts'
import type { Order } from '../../../../src/host/files/control.ts'
import { nodeCommand } from '../../../../src/host/files/programs.ts'
import type { Machine } from '../../../../src/host/ports/machine.ts'
import type { Computer } from '../computer.ts'
import type { Session } from '../session.ts'
import { modelBackups } from './backups.ts'

export function modelMachine(session: Session): Machine {
  const { computer } = session
  return {
    env: {},
    hostname: () => computer.name,
    hardware: () => ({ boot: String(computer.boot), firmware: [computer.name], cards: [] }),
    addresses: () => [computer.address],
    hasAddress: (address) => address === computer.address,
    lastingInPlaceOf: (address) => address,
    detectAddress: () => computer.address,
    holds: async (address) => address === computer.address,
    serviceUser: () => undefined,
    isInstalled: () => true,
    portTaken: async () => undefined,
    makeWritable: (directory) => session.host.ports.files.makeDirectory(directory),
    async askSocket(_, word) {
      await session.delay()
      const { daemon } = computer
      const status = await Promise.race([
        daemon?.running?.answer(word as Order),
        daemon?.session.ended,
      ])
      await session.delay()
      return status && { ...status, pid: daemon?.session.pid }
    },
    async endOrphans() {},
  }
}

export function modelDaemonPorts(session: Session): DaemonPorts {
  const { computer, host, world } = session
  const names = subjects('meseta')
  const client = {
    subjects: names,
    async request(subject: string, call: { report_health?: { report: HealthReport } }) {
      const { server } = call.report_health?.report ?? {}
      if (server !== undefined) computer.backups.reported = server.backups
      if (subject === names.masterCall) return { time_ms: world.clock.now() }
      // No task has a login here, so the scheduler holds its answer.
      return session.delay(60_000).then(() => ({}))
    },
    async close() {},
  } as BrokerClient
  return {
    connect: async () => client,
    observe: async () => ({
      node: 'daemon',
      kind: 'daemon',
      host: computer.name,
      logs: [],
      server: { id: computer.name, version: 0, up_ms: 0, closed: [], silent: [], servers: [] },
    }),
    describeSetup: () => ({}),
    checks: () => ({ run: async () => [], async close() {} }),
    backups: modelBackups(session),
    resolver: () => modelResolver(computer),
    proxyLaunch: () => (node) => ({ command: () => nodeCommand(host, node()) }),
    endTasks: async () => {
      computer.tasksEndedMs = world.nowMs
      world.meet('a machine ends its tasks', computer.name)
    },
    writeBrokerOutput() {},
  }
}

function modelResolver(computer: Computer): ResolverPort {
  const job = { directory: '', range: '', address: '', version: '' }
  return {
    async status() {
      const { pid = 0, isReady } = computer.program('resolver') ?? {}
      if (!isReady) return undefined
      return {
        pid,
        job,
        bootId: '',
        range: 'range',
        holdsRange: true,
        isServing: true,
        isRunning: true,
      }
    },
    lockHolder: async () => computer.program('resolver')?.pid,
    ask: () => (computer.program('resolver')?.works ? Promise.resolve() : Promise.reject('silent')),
  }
}
