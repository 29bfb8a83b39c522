/**
 * The firewall of an agent's host: it closes private ports and the addresses of tasks, and lets the
 * traffic of bridges pass, but no other. This actor repairs the rules after another program has
 * removed them. Supervised by the agent's node.
 */
import Type from 'typebox'
import { MesetaError } from '../../../protocol/errors.ts'
import {
  type ChildSpec,
  type Context,
  child,
  type Ports,
  table,
} from '../../../src/runtime/index.ts'
import type { HostFirewall, HostSupport } from '../host/support.ts'
import { Firewall } from './firewall.ts'
import { isNetwork } from './private-ports.ts'

const CHECK_MS = 3000

export const firewallOptions = {
  trusted_networks: Type.Optional(
    Type.Array(Type.String(), {
      default: [],
      description:
        'addresses or networks that may reach private ports, besides the hosts with an agent or a proxy, as in 10.0.0.0/24',
      placeholder: 'ADDRESS[/BITS]',
    }),
  ),
}

/** @throws MesetaError USAGE */
export function trustedNetworks(given: readonly string[] = []): string[] {
  const networks = given.flatMap((each) => each.split(/[\s,]+/)).filter((each) => each !== '')
  const wrong = networks.find((each) => !isNetwork(each))
  if (wrong === undefined) return networks
  const problem = `trusted_networks: must be an IP address or a network, as in 10.0.0.0/24, not "${wrong}"`
  throw new MesetaError('USAGE', { problem })
}

export function withFirewall(
  support: HostSupport,
  networks: readonly string[],
  ports: Ports,
): HostSupport {
  if (support.missing.network !== undefined || support.workDir === undefined) return support
  const directory = directoryIn(support.workDir)
  const settings = { directory, namesDirectory: support.names?.directory, networks }
  return { ...support, firewall: new Firewall(settings, ports) }
}

/** Removes the rules of an agent that has stopped, once its containers are destroyed. */
export function removeFirewallRules(workDir: string, ports: Ports): Promise<void> {
  const settings = { directory: directoryIn(workDir), namesDirectory: undefined, networks: [] }
  return new Firewall(settings, ports).stop()
}

function directoryIn(workDir: string): string {
  return `${workDir}/firewall`
}

interface State {
  readonly firewall: HostFirewall
}

const behaviour = table<State, [], State>({
  label: 'firewall',
  messages: [],
  init(state, cx) {
    check(state, cx)
    return state
  },
  handlers: {},
  stopping({ firewall }, cx) {
    // It removes the rules of the tasks that have just ended.
    cx.job(
      () => firewall.stop(),
      () => cx.stop(),
    )
  },
})

function check(state: State, cx: Context): void {
  cx.job(
    () => state.firewall.update(),
    () => cx.after('check', CHECK_MS, () => check(state, cx)),
  )
}

export function firewallChildren({ firewall }: HostSupport): ChildSpec[] {
  if (firewall === undefined) return []
  const args = { firewall }
  return [child({ id: 'firewall', behaviour, args, restart: 'permanent', shutdownMs: 10_000 })]
}
