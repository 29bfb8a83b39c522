/** The agent's options for names, and whether its host can provide them. */
import { resolve } from 'node:path'
import Type, { type Static } from 'typebox'
import { err, ok, type Result } from '../../protocol/result.ts'
import { switchedOff } from '../../protocol/v1/agent.ts'
import {
  bridgeFilterAdvice,
  bridgeSettings,
  namesFiles,
  parseRange,
  textOf,
  writeTaskFiles,
} from '../../src/names/index.ts'
import type { Ports } from '../../src/runtime/index.ts'
import type { HostSupport } from '../containers/index.ts'

export const namesOptions = {
  names: Type.Optional(
    Type.Boolean({
      default: true,
      description:
        'let tasks reach services by name, as in db:5432, and keep them from the closed ports of other teams and projects; this needs root, and adds rules to nftables once a service has such a port',
    }),
  ),
  names_range: Type.Optional(
    Type.String({
      default: '',
      onlyWith: 'names',
      description:
        'unused IPv4 network with 16 bits for the addresses of services; default: 240.86.0.0/16, or the next one that is free on this host',
      placeholder: 'NETWORK',
    }),
  ),
  names_dir: Type.Optional(
    Type.String({
      default: '',
      description:
        'directory for the table of names; agents of one cluster on one host share their resolver if they share it; default: names in the work directory',
      placeholder: 'DIR',
      path: true,
    }),
  ),
}

export type HostNames = NonNullable<HostSupport['names']>

const options = Type.Object({ work_dir: Type.String(), ...namesOptions })
export type NamesOptions = Static<typeof options>

const CAP_NET_ADMIN = 12n
const nftPaths = ['/usr/sbin', '/usr/bin', '/sbin', '/usr/local/sbin'].map((each) => `${each}/nft`)

/** The range that the operator has chosen; empty if none. */
export function chosenRange({ names_range = '' }: NamesOptions): Result<string> {
  return names_range === '' ? ok('') : parseRange(names_range)
}

/** Adds names to what a host supports, or the reason why it lacks them. */
export async function withNames(
  support: HostSupport,
  given: NamesOptions,
  ports: Ports,
): Promise<Result<HostSupport>> {
  const range = chosenRange(given)
  if (!range.ok) return err(`names_range: ${range.error}`)
  // Separate networks need root, mounts and the program ip, too.
  const unable = support.missing.network ?? (await hostProblem(ports))
  const without = (problem: string) =>
    ok({
      ...support,
      missing: {
        ...support.missing,
        names: problem,
        network_policy: problem,
        ...(unable && { private_ports: unable }),
      },
    })
  if (support.missing.network !== undefined) return without(support.missing.network)
  const directory = resolve(given.names_dir || `${given.work_dir}/names`)
  const { table } = namesFiles(directory)
  const isActive = (await ports.disk.stat(table).catch(() => undefined)) !== undefined
  const problem = given.names === false ? switchedOff.names : unable
  if (problem === undefined) {
    const isComplete = support.missing.bridge !== undefined || (await canFilterBridges(ports))
    const missing = {
      ...support.missing,
      ...(!isComplete && { network_policy: bridgeFilterAdvice }),
    }
    return ok({ ...support, missing, names: { directory, isActive } })
  }
  if (isActive) {
    // The resolver of its last run then ends, and running tasks return to the host's name servers.
    await ports.disk.removeTree(table)
    await writeTaskFiles(directory, ports)
  }
  return without(problem)
}

/** The resolver loads the module when a container needs it. */
async function canFilterBridges({ disk }: Ports): Promise<boolean> {
  if ((await disk.stat(bridgeSettings)) !== undefined) return true
  const release = (await textOf('/proc/sys/kernel/osrelease', disk)).trim()
  return (await textOf(`/lib/modules/${release}/modules.dep`, disk)).includes('/br_netfilter.ko')
}

async function hostProblem(ports: Ports): Promise<string | undefined> {
  const [, rights = '0'] =
    /^CapEff:\s*(\w+)/m.exec(await textOf('/proc/self/status', ports.disk)) ?? []
  if (!((BigInt(`0x${rights}`) >> CAP_NET_ADMIN) & 1n)) return 'it lacks the capability NET_ADMIN'
  const found = await Promise.all(nftPaths.map((path) => ports.disk.stat(path)))
  return found.some(Boolean)
    ? undefined
    : 'it needs the program nft (Debian: apt-get install nftables)'
}
