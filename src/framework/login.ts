/** What the login of a framework decides: its id, its principal, and in a task also its role. */

import { frameworkVariables, taskOfPrincipal } from '../../protocol/access/task-logins.ts'
import { loginTags } from '../../protocol/access/teams.ts'
import { ownerLabel } from '../../protocol/master/usage.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import { readUserToken, tokenIn, type UserToken } from '../adapters/nats/user-token.ts'
import { CallError, type Ports } from '../runtime/index.ts'
import type { SchedulerOptions } from './callbacks.ts'

export function isMultiRole({ capabilities = [] }: Pick<FrameworkInfo, 'capabilities'>): boolean {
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
  if (login?.tags.includes(loginTags.member)) {
    const message = `the member ${login.name} needs a login for her framework: start it with "meseta framework run NAME -- COMMAND"`
    throw new CallError('DENIED', message, '')
  }
  const env = ports.host.env()
  const framework = inTask(options.framework, env)
  const own = framework.id?.value
  const allowed = env[frameworkVariables.id]
  // The broker would drop its calls without a word, which looks like a missing master.
  if (own && allowed && own !== allowed && taskOfPrincipal(login?.name)) {
    const message = `the login is only for the framework ${allowed}, not for ${own}: leave out framework.id. The login's id stays the same after a restart`
    throw new CallError('DENIED', message, '')
  }
  if (own !== undefined) return { ...options, framework }
  const fixed = async () => (login && !(await mayChooseId(ports, cluster)) ? login.name : undefined)
  const id = allowed || (await fixed())
  if (id === undefined) return { ...options, framework }
  return { reuseId: true, ...options, framework: { ...framework, id: { value: id } } }
}

/** The login of a task is for one role, so that is the default there. */
function inTask(
  framework: SchedulerOptions['framework'],
  env: Readonly<Record<string, string | undefined>>,
): SchedulerOptions['framework'] {
  const role = env[frameworkVariables.role]
  const owner = env[frameworkVariables.owner]
  const hasRole = framework.role !== undefined || framework.roles !== undefined
  const own = !role || hasRole ? {} : isMultiRole(framework) ? { roles: [role] } : { role }
  if (!owner) return { ...framework, ...own }
  const others = framework.labels?.labels?.filter(({ key }) => key !== ownerLabel) ?? []
  return {
    ...framework,
    ...own,
    labels: { labels: [...others, { key: ownerLabel, value: owner }] },
  }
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
