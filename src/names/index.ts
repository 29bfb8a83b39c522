/** The names of services on a host: what agents need to run its resolver (resolver.ts). */
import { installedFile } from '../installed.ts'
import { namesFiles, type ResolverJob } from './directory.ts'

export * from './directory.ts'
export { containerHosts, ownNames } from './hosts-file.ts'
export { bridgeFilterAdvice, bridgeSettings } from './policy/bridge-filter.ts'
export {
  type Attachment,
  type LocalTask,
  pendingSuffix,
  RULES_MS_MAX,
} from './policy/local-task.ts'
export { DOCKER_RESOLVER, parseRange } from './range.ts'
export { type Resident, residentSuffix } from './residents.ts'
export { hasResolver, taskNsswitchConf, withDnsSettings } from './resolv-conf.ts'
export * from './task-files.ts'

const program = installedFile('src/names/main')

/** Starts the resolver, unless another one still runs for that directory after `waitMs`. */
export function resolverCommand(job: ResolverJob, waitMs: number) {
  const loader = program.endsWith('.ts') ? process.execArgv : []
  const lock = ['--wait', String(waitMs / 1000), '--no-fork', namesFiles(job.directory).lock]
  return {
    command: 'flock',
    args: [...lock, process.execPath, ...loader, program, JSON.stringify(job)],
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
    // Node looks for a loader from its working directory.
    cwd: loader.length > 0 ? process.cwd() : '/',
  }
}
export { teamsIn } from './policy/peers.ts'
