/** What `meseta up` prints when its cluster is ready. */
import { join } from 'node:path'
import { defaultCluster } from '../../../../protocol/subjects.ts'
import { withoutCredentials } from '../../../adapters/nats/address.ts'
import { withToken } from '../../../adapters/nats/local-clusters.ts'
import { shellWord } from '../../../base/input/shell.ts'
import { LocalCluster } from '../../../host/up/cluster.ts'
import { hostsLine } from '../../../host/up/host-names.ts'
import type { InProcessCluster } from '../../../host/up/in-process.ts'
import type { Access } from '../../../host/up/record.ts'
import { agentNames } from '../../../host/up/shares.ts'
import type { WorkDirectory } from '../../../host/up/work-directory.ts'
import type { Terminal } from '../../../terminal/terminal.ts'

export interface Announcement {
  readonly cluster: LocalCluster | InProcessCluster
  readonly name: string
  readonly agents: number
  readonly directory: WorkDirectory
  /** Undefined unless `up` runs the brokers. */
  readonly access: Access | undefined
  /** Undefined if the gateway is open, or has the user's own logins. */
  readonly httpToken: string | undefined
  /** Whether a command without options reaches this cluster. */
  readonly isDefault: boolean
  /** With `--once`, nobody has the time to use it. */
  readonly stays: boolean
}

const aboutNatsJs = `The NATS client for JavaScript ignores the token in an address. Add this to its options:
  token: new URL(process.env.MESETA_NATS_URL).username`

export function announce(announcement: Announcement, { out, color, env }: Terminal): void {
  const { cluster, name, agents, directory, access, httpToken, stays } = announcement
  const lines = ['', color.bold(`The cluster ${name} is up.`)]
  if (cluster.webAddress !== undefined) {
    // Browsers send no fragment, so the token reaches no log.
    const signIn = httpToken === undefined ? '' : `/ui/sign-in#token=${httpToken}`
    lines.push(`  web pages  ${color.bold(cluster.webAddress + signIn)}`)
  }
  if (cluster instanceof LocalCluster)
    lines.push(`  NATS       ${withoutCredentials(cluster.natsUrl).replaceAll(',', ', ')}`)
  const fate = directory.temporary ? 'removed at the end' : 'kept; --reset deletes its data'
  lines.push(`  work dir   ${directory.path} (${fate})`)
  lines.push(`  logs       ${join(directory.path, 'logs')}`)
  if (cluster instanceof LocalCluster && !cluster.resolvesAgents)
    lines.push(
      `  For tasks to resolve their hosts, add to /etc/hosts: ${hostsLine(agentNames(agents))}`,
    )
  lines.push('')
  const variables = Object.entries(variablesOf(announcement))
  if (stays && variables.length > 0)
    lines.push(
      'For curl, Mesos clients and bare NATS clients, copy this line:',
      `  export ${variables.map(([key, value]) => `${key}=${shellWord(value)}`).join(' ')}`,
      ...(access?.token === undefined ? [] : [aboutNatsJs]),
      ...(httpToken === undefined ? [] : ['To require no login, start it with --open.']),
      '',
    )
  if (cluster instanceof LocalCluster) {
    const flags = flagsFor(announcement, cluster)
    // After `npm start` or `npx meseta up`, the command is not on the shell's path.
    const meseta = env.npm_command === undefined ? 'meseta' : 'npx meseta'
    lines.push(
      'Try, in another terminal:',
      `  ${meseta} status${flags}`,
      `  ${meseta} run${flags} -- sh -c 'echo hello from $MESOS_TASK_ID'`,
      `  ${meseta} service run${flags} --port http web 'python3 -m http.server $PORT'`,
      '',
    )
  }
  out(`${lines.join('\n')}\n`)
}

/** The command `nats` reads those without our prefix. */
function variablesOf({ name, access, httpToken }: Announcement): Record<string, string> {
  const ofHttp = httpToken !== undefined && { MESETA_TOKEN: httpToken }
  if (access === undefined) return { ...ofHttp }
  const { nats_url, token, nats_credentials } = access
  const url = token === undefined ? nats_url : withToken(nats_url, token)
  const ofLogin =
    nats_credentials === undefined
      ? { NATS_URL: url }
      : { MESETA_NATS_CREDENTIALS: nats_credentials }
  return {
    MESETA_NATS_URL: url,
    ...(name !== defaultCluster && { MESETA_CLUSTER: name }),
    ...ofLogin,
    ...ofHttp,
  }
}

function flagsFor({ name, access, isDefault }: Announcement, { natsUrl }: LocalCluster): string {
  if (isDefault) return ''
  const login = access?.nats_credentials
  return [
    ` --nats ${withoutCredentials(natsUrl)}`,
    login === undefined ? '' : ` --nats-credentials ${shellWord(login)}`,
    name === defaultCluster ? '' : ` --cluster ${name}`,
  ].join('')
}
