import { systemPorts } from '../adapters/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { type Ask, connectActors, connectAsker } from '../framework/asking.ts'
import { leaseLogin } from '../framework/leased-login.ts'
import { type Actors, CallError, type Ports } from '../runtime/index.ts'
import * as option from '../settings/option.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  commandTransport,
  connectCluster,
  transportOf,
  withCluster,
} from './connection.ts'
import { kindOfLogin } from './login.ts'
import { unixUser } from './unix-user.ts'

export const serviceSetting = {
  service: option.text(
    'service whose nodes to ask; needed on a secure cluster, or if several fit (default in a task: its own)',
    'NAME',
  ),
}

export interface ServiceOptions extends ConnectionOptions {
  readonly service: string
  /** The change that the command makes, for the audit log. */
  readonly purpose?: string
}

export interface Reach {
  readonly client: ClusterClient
  readonly actors: Actors
  readonly ask: Ask
  /** With its role, if the scheduler was asked. Empty: any. */
  readonly service: string
}

/** @throws CommandError with the refusal of the scheduler, an actor or the runtime */
export async function withActors<T>(
  options: ServiceOptions,
  use: (reach: Reach) => Promise<T>,
): Promise<T> {
  const direct = commandTransport(options)
  const isApart = kindOfLogin(options) === 'other'
  const isLeased = isApart && options.service !== ''
  // No master answers where the leased login leads.
  const transport = isLeased ? transportOf(options) : direct
  const ports = systemPorts({ transport, log: { level: 'fatal' } })
  const closers: Array<() => unknown> = [() => ports.processes.close()]
  const enter = async (client: ClusterClient, ports: Ports, service: string) => {
    const actors = await connectActors({ ports, cluster: options.cluster })
    closers.push(actors.close)
    const ask: Ask = (to, message, body, timeoutMs = options.request_timeout_ms) =>
      actors.ask(to, message, body, { timeoutMs }).catch(asCommandError)
    return use({ client, actors, ask, service })
  }
  try {
    return await withCluster(options, async (client) => {
      if (!isLeased) return enter(client, ports, options.service)
      const own = await connectAsker(ports, options.cluster, { reachable: false })
      closers.push(own.close)
      const login = await leaseLogin(ports, options.cluster, options.service, own.request, {
        purpose: options.purpose,
        unix_user: unixUser(),
      })
      closers.push(login.stop)
      const leased = await connectCluster(options, login.transport)
      closers.push(leased.close)
      return enter(leased, { ...ports, transport: login.transport }, login.service)
    })
  } catch (error) {
    if (!isApart || isLeased || codeOf(error) !== 'DENIED') return asCommandError(error)
    const next = 'To reach the actors of a service, name it with --service.'
    throw new CommandError('DENIED', 'this login reaches no actors by itself', next)
  } finally {
    for (const close of closers.reverse()) await close()
  }
}

/** The items of the named service, or else of the task's own service if there are any. */
export function ofService<Item extends { readonly service: string }>(
  items: readonly Item[],
  named: string,
  own: string | undefined,
): readonly Item[] {
  const exact = items.filter(({ service }) => service === (named || own))
  if (exact.length > 0) return exact
  return items.filter(({ service }) => named === '' || service.endsWith(`/${named}`))
}

function asCommandError(error: unknown): never {
  if (!(error instanceof CallError)) throw error
  throw new CommandError(error.code, error.message, error.advice)
}
