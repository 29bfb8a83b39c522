/** What the login of a framework decides: its id, its principal, and in a task also its role. */
import { subjects } from '../../protocol/subjects.ts'
import { frameworkVariables } from '../../protocol/task-logins.ts'
import { loginTags } from '../../protocol/teams.ts'
import { ownerLabel } from '../../protocol/usage.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import { readUserToken, tokenIn, type UserToken } from '../adapters/nats/user-token.ts'
import { CallError, type Ports } from '../runtime/index.ts'
import type { SchedulerOptions } from './callbacks.ts'

export function isMultiRole({ capabilities = [] }: FrameworkInfo): boolean {
  return capabilities.some(({ type }) => type === 'MULTI_ROLE')
}

/** Undefined without a usable file. Connecting then says what is wrong with it. */
export async function readLogin({ disk }: Ports, file = ''): Promise<UserToken | undefined> {
  const content = file === '' ? undefined : await disk.readFile(file).catch(() => undefined)
  const login = content && readUserToken(tokenIn(new TextDecoder().decode(content)))
  return login?.name ? login : undefined
}

/** The options, with the only id that the login allows. An earlier instance may have torn it down. */
export async function underLogin(
  options: SchedulerOptions,
  login: UserToken | undefined,
  ports: Ports,
  cluster: string,
): Promise<SchedulerOptions> {
  const { framework } = options
  if (login?.tags.includes(loginTags.member)) {
    const message = `the member ${login.name} needs a login for her framework: start it with "meseta framework run NAME -- COMMAND"`
    throw new CallError('DENIED', message, '')
  }
  if (framework.id !== undefined) return options
  const ofTask = asTask(framework, ports.host.env())
  if (ofTask !== undefined) return { reuseId: true, ...options, framework: ofTask }
  if (login === undefined || (await mayChooseId(ports, cluster))) return options
  return { reuseId: true, ...options, framework: { ...framework, id: { value: login.name } } }
}

/** The login of a task is for one id and one role, so these are the defaults there. */
function asTask(
  framework: FrameworkInfo,
  env: Readonly<Record<string, string | undefined>>,
): FrameworkInfo | undefined {
  const [id, role] = [env[frameworkVariables.id], env[frameworkVariables.role]]
  if (!id || !role) return undefined
  const hasRole = framework.role !== undefined || framework.roles !== undefined
  const own = hasRole ? {} : isMultiRole(framework) ? { roles: [role] } : { role }
  const owner = env[frameworkVariables.owner]
  const labels = [...(framework.labels?.labels ?? []), { key: ownerLabel, value: owner ?? '' }]
  return { ...framework, id: { value: id }, ...own, ...(owner && { labels: { labels } }) }
}

/** A token does not say whether it is an operator's or a framework's. Only the broker knows. */
async function mayChooseId({ transport, random }: Ports, cluster: string): Promise<boolean> {
  const connection = await transport.connect({ name: 'framework' })
  let isAllowed = true
  try {
    connection.onStatus(({ type }) => {
      if (type === 'denied') isAllowed = false
    })
    connection.subscribe(subjects(cluster).frameworkEvent(random.uuid()), () => {})
    await connection.flush()
    return isAllowed
  } finally {
    await connection.close()
  }
}
