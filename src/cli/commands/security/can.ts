/** `meseta security can`: shows which rule decides, of the cluster or of a file. */

import { GetAcls } from '../../../../protocol/operator/index.ts'
import { commandError, exitCodes, usage } from '../../../base/command-error.ts'
import { didYouMean } from '../../../base/input/suggestions.ts'
import { type ConnectionOptions, withCluster } from '../../../cluster/connection.ts'
import {
  type Acls,
  type Action,
  aclsOfPolicy,
  actions,
  decide,
  mayDo,
} from '../../../security/acl/index.ts'
import * as option from '../../../settings/option.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { readAcls } from '../../options/acl-file.ts'
import { command } from '../../options/command.ts'

export const canCommand = command({
  name: 'can',
  operands: '<principal> <action> [object]',
  summary: 'Show whether the rules allow an action, and by which rule.',
  about:
    'Exits with 0 if the action is allowed, and with 5 if not. The principal is the name of credentials. Without an object: all ' +
    'objects.',
  examples: [
    ['meseta security can shop run_tasks root', 'may shop run tasks as root?'],
    [
      'meseta security can ops drain_agents --acls acls.json',
      'would this file let ops drain agents?',
    ],
  ],
  shared: connectionSettings,
  own: {
    acls: option.text(
      "a file with an ACL document (default: the cluster's teams and rules)",
      'FILE',
    ),
  },
  async run({ options, operands, terminal }) {
    const [principal, action = '', object] = operands
    if (!actions.has(action)) {
      const known = [...actions.keys()]
      const advice = didYouMean(action, known) ?? `Actions: ${known.join(', ')}`
      throw usage(`${JSON.stringify(action)} is not an action`, advice)
    }
    const acls =
      options.acls === '' ? await aclsOfCluster(options) : readAcls(options.acls, '--acls: ').acls
    const team = acls.teams.get(principal ?? '')
    if (team !== undefined) {
      const caller = { principal, kind: 'operator' } as const
      const allowed = mayDo({ acls, authenticate: true }, caller, [action as Action, object])
      const why = team.length === 0 ? 'has left its teams' : `is limited to ${team.join(', ')}`
      terminal.out(`${allowed ? 'yes' : 'no'}: ${principal} ${why}\n`)
      return allowed ? exitCodes.ok : exitCodes.denied
    }
    const decision = decide(acls, principal, action as Action, object)
    if (decision !== undefined) {
      const { allowed, rule, of = action } = decision
      terminal.out(`${allowed ? 'yes' : 'no'}: rule ${rule + 1} of ${of}\n`)
      return allowed ? exitCodes.ok : exitCodes.denied
    }
    const { permissive } = acls
    if (action === 'mount_host_paths' && (permissive !== false || !acls.rules.has(action))) {
      terminal.out(
        `no rule matches: ${permissive ? 'tasks' : "an operator's tasks"} may; services and jobs only if the principal may run_tasks root\n`,
      )
      return exitCodes.ok
    }
    if (permissive === undefined) {
      terminal.out(
        'no rule matches: operators may, frameworks only for their own roles and as nobody\n',
      )
      return exitCodes.ok
    }
    terminal.out(`${permissive ? 'yes' : 'no'}: no rule matches, and permissive is ${permissive}\n`)
    return permissive ? exitCodes.ok : exitCodes.denied
  },
})

async function aclsOfCluster(options: ConnectionOptions): Promise<Acls> {
  const { get_acls } = await withCluster(options, (client) => client.master(GetAcls))
  const acls = aclsOfPolicy(get_acls.policy)
  if (acls.ok) return acls.value
  throw commandError('INVALID_REPLY', { problem: `acls: ${acls.error}` })
}
