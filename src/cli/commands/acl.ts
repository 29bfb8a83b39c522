/** `meseta acl`: Mesos' ACL document, stored in the cluster. */
import { GetAcls, SetAcls } from '../../../protocol/operator/index.ts'
import { CommandError } from '../../base/command-error.ts'
import { teamsOf } from '../../cluster/teams.ts'
import { checkRules } from '../../host/doctor/rules.ts'
import { confirmed, yesSetting } from '../../settings/shared-settings.ts'
import { renderJson } from '../../terminal/listing.ts'
import { readAcls } from '../options/acl-file.ts'
import { clusterCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

const set = clusterCommand({
  name: 'set',
  operands: '<file>',
  summary: 'Store an ACL document as the rules of the whole cluster.',
  about:
    'It applies within seconds, on masters, schedulers, gateways and agents. It replaces the former document, and the files ' +
    'that nodes have as --acls. Teams from "meseta team add" stay. "-" reads standard input.',
  examples: [['meseta acl set acls.json', 'no restart is needed']],
  async run({ client, operands: [file = ''], terminal }) {
    const { document } = readAcls(file)
    const before = (await teamsOf(client)).former_members
    await client.master(SetAcls, { set_acls: { acls: document } })
    terminal.out('stored the rules\n')
    const left = (await teamsOf(client)).former_members.filter((name) => !before.includes(name))
    if (left.length > 0) terminal.note(`Without a team, these can do nothing: ${left.join(', ')}`)
    for (const { level, what, next } of await checkRules(client))
      if (level !== 'ok') terminal.note(`${what}. ${next}`)
  },
})

const get = clusterCommand({
  name: 'get',
  summary: 'Print the ACL document that applies.',
  examples: [['meseta acl get >acls.json', 'to edit it, and store it again']],
  async run({ client, terminal }) {
    const { policy } = (await client.master(GetAcls)).get_acls
    terminal.out(renderJson(policy.acls?.document ?? {}))
    const { file_of } = policy.acls ?? {}
    if (file_of !== undefined) terminal.note(`These rules come from --acls of ${file_of}.`)
  },
})

const rm = clusterCommand({
  name: 'rm',
  summary: 'Remove the ACL document of the cluster.',
  about: 'Files that nodes have as --acls then apply again. Teams from "meseta team add" stay.',
  examples: [['meseta acl rm --yes', 'operators may then do everything']],
  shared: yesSetting,
  async run({ client, options, terminal }) {
    const stored = async () => (await client.master(GetAcls)).get_acls.policy.acls
    if ((await stored()) === undefined)
      throw new CommandError('NOT_FOUND', 'the cluster has no ACL document')
    confirmed(options, 'logins that its rules restrict may then do everything')
    await client.master(SetAcls, { set_acls: {} })
    const { file_of } = (await stored()) ?? {}
    if (file_of === undefined) terminal.out('removed the rules\n')
    else {
      terminal.out(`the rules are now those of --acls of ${file_of}\n`)
      terminal.note('To remove them too, restart the masters without that option, and repeat this.')
    }
  },
})

export const aclCommand = noun('acl', "Manage the rules for logins: Mesos' ACL document.", [
  set,
  get,
  rm,
])
