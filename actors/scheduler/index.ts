/**
 * The scheduler of services and jobs: a framework that comes with the cluster, and uses only what
 * every framework can use.
 *
 * One of several schedulers leads. Each has replicas of two logs: one elects the leader, the other
 * stores the records (core/store.ts). If the leader is lost, its lease runs out and another one takes
 * over. Tasks keep running meanwhile. The new leader compares what should run with what does.
 */
import Type from 'typebox'
import { Elected } from '../../protocol/master/election.ts'
import {
  ReloadRecords,
  schedulerLeaderId,
  schedulerLogId,
  schedulerStateId,
} from '../../protocol/work/backups.ts'
import { child, nodeModule, pid, statechart, supervisor } from '../../src/runtime/index.ts'
import { election } from '../election/index.ts'
import { log, logOptions, logSettings } from '../log/index.ts'
import { state } from '../state/index.ts'
import type { LeaderArgs } from './leader.ts'
import { lifecycle } from './machine.ts'
import { keyring } from './secrets/keyring.ts'

const ELECTION_LOG = 'scheduler-election'
const FENCE = 'scheduling'

const messages = [Elected, ReloadRecords] as const

const behaviour = statechart<unknown, typeof messages, LeaderArgs>({
  label: 'scheduler leader',
  messages,
  machine: lifecycle,
  handlers: {},
  exited: (_state, notice, cx) => cx.raise({ type: 'EXITED', ...notice }),
})

export default nodeModule({
  name: 'scheduler',
  summary: 'Runs services and jobs.',
  options: Type.Object({
    work_dir: Type.String({
      description: 'directory for data that must survive restarts',
      default: '/var/lib/meseta/scheduler',
    }),
    keys_dir: Type.String({
      description:
        'directory for the keys that encrypt secrets (default: keys in the work directory)',
      default: '',
      path: true,
    }),
    ...logSettings,
    lease_ms: Type.Integer({
      description: 'how long a leader may act without hearing from a quorum, in milliseconds',
      default: 5000,
      minimum: 100,
    }),
    framework_name: Type.String({
      description: 'name of the framework in "meseta framework ls"',
      default: 'services',
    }),
    role: Type.String({ description: 'role of the framework', default: '*' }),
    user: Type.String({
      description:
        "user of tasks that name none, except root (default: the image's USER, or else meseta-task)",
      default: '',
    }),
    task_logins: Type.Optional(
      Type.Boolean({
        description: 'issue logins to tasks, which only the servers of "meseta init" accept',
        default: false,
      }),
    ),
    single_host: Type.Optional(
      Type.Boolean({
        description: 'all agents run on one host and share its paths, as with "meseta up"',
        default: false,
      }),
    ),
    reserved_ports: Type.Optional(
      Type.Array(Type.String({ pattern: '^[1-9][0-9]{0,4}$' }), {
        description:
          "PORT, ...: ports of the proxies' hosts that no team may route, besides 22 and the usual ones of Meseta",
      }),
    ),
  }),
  async children(options, { node, ports }) {
    const { work_dir, lease_ms: leaseMs, role, framework_name: name } = options
    const replicas = logOptions(options, node)
    const user = options.user || (await ports.host.user())?.name || 'root'
    // Only its own document makes a task root.
    const defaultUser = ['', 'root', '0'].includes(options.user) ? undefined : options.user
    const reservedPorts = (options.reserved_ports ?? []).map(Number)
    const without = hasLogin(ports.host.env()) ? 'unavailable' : 'none'
    const logins = options.task_logins ? 'issued' : without
    const records = pid(schedulerStateId, node)
    const isSingleHost = options.single_host ?? false
    const ofTasks = { defaultUser, reservedPorts, logins, isSingleHost } as const
    const args = { state: records, name, role, user, ...ofTasks }
    const candidate = election({
      node,
      log: ELECTION_LOG,
      dataLog: schedulerLogId,
      leaseMs,
      leader: pid(schedulerLeaderId, node),
      fence: FENCE,
    })
    const significant = { restart: 'transient', significant: true } as const
    const scheduling = supervisor(
      'scheduling',
      [candidate, child({ id: schedulerLeaderId, behaviour, args, fence: FENCE, ...significant })],
      { strategy: 'one_for_all', intensity: 10, periodMs: 60_000 },
    )
    return [
      log({ ...replicas, id: ELECTION_LOG, path: `${work_dir}/election`, leaseMs }),
      log({ ...replicas, id: schedulerLogId, path: `${work_dir}/log` }),
      state({ node, log: schedulerLogId, id: schedulerStateId }),
      keyring(options.keys_dir || `${work_dir}/keys`),
      { ...scheduling, ...significant },
    ]
  },
})

/** Whether this node needs one for its broker. `meseta start` sets these variables. */
function hasLogin(env: Readonly<Record<string, string | undefined>>): boolean {
  return Boolean(env.MESETA_NATS_CREDENTIALS) || Boolean(env.MESETA_NATS_URL?.includes('@'))
}
