/** Converts the ports that a task has got to parts of its `TaskInfo`: its network, its health check and its variables. */
import type { NetworkInfo } from '../../protocol/v1/container.ts'
import type { CommandInfo, HealthCheck } from '../../protocol/v1/index.ts'
import { networkOf, ownPorts, privatePorts, protocolOf } from './network.ts'
import type { HealthDocument, Template } from './spec.ts'
import { commandOf } from './task-info.ts'

/** Numbers, by name. */
type TakenPorts = Readonly<Record<string, number>>

export function networkInfo(template: Template, ports: TakenPorts): NetworkInfo | undefined {
  const name = networkOf(template)
  const privateNames = privatePorts(template)
  const private_ports = Object.entries(ports)
    .filter(([port]) => privateNames.includes(port))
    .map(([port, host_port]) => ({ host_port, protocol: protocolOf(template.ports[port]) }))
  const closed = private_ports.length > 0 ? { private_ports } : undefined
  if (name === undefined) return closed && { name: 'host', ...closed }
  const own = ownPorts(template.ports, ports)
  const port_mappings = Object.entries(ports).map(([port, host_port]) => ({
    host_port,
    container_port: own[port] ?? host_port,
    ...(protocolOf(template.ports[port]) === 'udp' && { protocol: 'udp' }),
  }))
  return { name, ...(port_mappings.length > 0 && { port_mappings }), ...closed }
}

export function healthCheck(
  health: HealthDocument,
  ports: TakenPorts,
  environment: NonNullable<CommandInfo['environment']>,
): HealthCheck {
  const { http, tcp, command, port, interval, start_interval, timeout, failures, grace } = health
  const number = ports[tcp ?? port ?? ''] ?? Object.values(ports)[0] ?? 0
  return {
    delay_seconds: 0,
    interval_seconds: interval,
    ...(start_interval !== undefined && { start_interval_seconds: start_interval }),
    timeout_seconds: timeout,
    // An executor would kill the task at its first failure for 0 too, as in Mesos.
    consecutive_failures: failures || 2 ** 32 - 1,
    grace_period_seconds: grace,
    ...(http !== undefined && { type: 'HTTP', http: { port: number, path: http } }),
    ...(tcp !== undefined && { type: 'TCP', tcp: { port: number } }),
    ...(command !== undefined && {
      type: 'COMMAND',
      command: { ...commandOf(command), environment },
    }),
  }
}

/** `PORT` and `PORT0` for the first port, `PORT1` for the second, and `PORT_HTTP` by name. */
export function portVariables(ports: TakenPorts): Record<string, string> {
  const variables: Record<string, string> = {}
  for (const [index, [name, number]] of Object.entries(ports).entries()) {
    if (index === 0) variables.PORT = String(number)
    variables[`PORT${index}`] = String(number)
    variables[`PORT_${variablePart(name)}`] = String(number)
  }
  return variables
}

/** `PREFIX_PORT` for the first port, and `PREFIX_PORT_HTTP` by name. */
export function hostPortVariables(
  prefix: string,
  { ports }: { readonly ports: TakenPorts },
): Record<string, string> {
  const named = Object.entries(ports).map(([name, port]) => [`_${variablePart(name)}`, port])
  const all = [...named.slice(0, 1).map(([, port]) => ['', port]), ...named]
  return Object.fromEntries(all.map(([suffix, port]) => [`${prefix}_PORT${suffix}`, String(port)]))
}

export function variablePart(name: string): string {
  return name.toUpperCase().replaceAll('-', '_')
}
