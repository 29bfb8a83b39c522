/**
 * Logins for custom executors, if brokers require them: the agent creates credentials for each run,
 * which are a secret of its container. Tasks get theirs from the scheduler of services, in the same file.
 */
import { loginFile, loginVariable } from '../../protocol/access/task-logins.ts'
import type { ContainerInfo, TaskInfo } from '../../protocol/v1/index.ts'
import type { Volume } from '../../protocol/v1/resources.ts'
import { parseAddress } from '../../src/adapters/nats/address.ts'
import { readUtf8 } from '../../src/runtime/disk-text.ts'
import type { Ports } from '../../src/runtime/index.ts'
import { runCredentials } from '../../src/security/broker/runs.ts'
import { seal } from '../../src/security/secrets/index.ts'
import { replaceSecretFile, sandboxPath } from '../containers/index.ts'
import type { CustomArgs } from './custom-state.ts'
import type { ExecutorContext } from './environment.ts'

const variable = 'MESETA_NATS_CREDENTIALS'

/** Whether it gets one. Its framework or operator may have provided another. */
export function needsLogin({ executor, natsUrl }: CustomArgs, { host }: Ports): boolean {
  const names = (executor.command?.environment?.variables ?? []).map(({ name }) => name)
  if (names.includes(variable) || names.includes('MESETA_NATS_URL')) return false
  const { user, token } = parseAddress(natsUrl.split(',')[0] ?? '')
  return Boolean(host.env()[variable]) && (user ?? token) === undefined
}

/**
 * The volume with the credentials; undefined if the agent cannot create any.
 * @param subject of its calls
 */
export async function makeLogin(subject: string, ports: Ports): Promise<Volume | undefined> {
  const data = await contentFor(subject, ports)
  if (data === undefined) return undefined
  const source = { type: 'SECRET', secret: { type: 'VALUE', value: { data } } } as const
  return seal({ mode: 'RW', container_path: loginFile, source })
}

async function contentFor(subject: string, { disk, host, clock }: Ports) {
  const own = await readUtf8(host.env()[variable] ?? '', disk)
  const credentials = runCredentials(own, subject, clock.now())
  return credentials === undefined ? undefined : new TextEncoder().encode(credentials)
}

/**
 * The signing key may have been revoked, as after "meseta security rotate agent". Clients read the
 * file at each login.
 */
export async function renewLogin(
  { run, executor }: CustomArgs,
  subject: string,
  ports: Ports,
): Promise<void> {
  const data = await contentFor(subject, ports)
  const number = executor.container?.volumes?.length ?? 0
  if (data !== undefined) await replaceSecretFile(run, number, data, ports.disk)
}

export function loginVariables({ executor, context }: CustomArgs): Record<string, string> {
  return { [variable]: loginPath(executor.container, context) }
}

/** The token that Mesos' executor library sends to the gateway. It has more rights than a team may have. */
export function httpLoginVariables(
  { teams }: ExecutorContext,
  { host }: Ports,
): Record<string, string> {
  const token = teams?.isInTeam ? undefined : host.env().MESETA_AGENT_EXECUTOR_TOKEN
  return token ? { MESOS_EXECUTOR_AUTHENTICATION_TOKEN: token } : {}
}

/** For a task that has asked for a login. Only its agent knows its sandbox, and how its host reaches the brokers. */
export function taskLoginVariables(
  { command, container }: TaskInfo,
  context: ExecutorContext,
): Record<string, string> {
  if (!command?.environment?.variables?.some(({ name }) => name === loginVariable)) return {}
  const hasFile = container?.volumes?.some(({ container_path }) => container_path === loginFile)
  return {
    ...(context.natsUrl !== undefined && { MESETA_NATS_URL: context.natsUrl }),
    ...(hasFile && { [variable]: loginPath(container, context) }),
  }
}

function loginPath(container: ContainerInfo | undefined, { sandbox }: ExecutorContext): string {
  return `${container?.mesos?.image === undefined ? sandbox : sandboxPath}/${loginFile}`
}
