/** Whether all nodes apply the same teams and rules. */

import type { Policy } from '../../../protocol/access/teams.ts'
import { GetAcls } from '../../../protocol/operator/index.ts'
import { CommandError } from '../../base/command-error.ts'
import { counted } from '../../base/counted.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { nodesOf } from '../../cluster/nodes.ts'
import { teamsInAcls } from '../../registry/index.ts'
import { aclsAnnotation, digestOfAcls } from '../../security/acl/index.ts'
import type { Finding } from './finding.ts'

const check = 'rules'
const namesMax = 10
const move =
  'Store the right file in the cluster with "meseta acl set FILE", then remove the option acls from these nodes.'

/** Nothing if the login may not read the rules. */
export async function checkRules(client: ClusterClient): Promise<Finding[]> {
  try {
    const { policy } = (await client.master(GetAcls)).get_acls
    const files = (await nodesOf(client)).flatMap(({ node, actors }) => {
      const digests = actors.map(({ annotations }) => annotations?.[aclsAnnotation])
      return digests.filter(Boolean).map((digest) => [node, digest!] as const)
    })
    return rulesFindings(policy, new Map(files))
  } catch (error) {
    if (error instanceof CommandError) return []
    throw error
  }
}

/** @param files the digest of the `--acls` of each node that has one */
export function rulesFindings(
  { teams, acls }: Policy,
  files: ReadonlyMap<string, string>,
): Finding[] {
  const findings = fileFindings(acls, files)
  const count = new Set([...teams.map(({ name }) => name), ...teamsInAcls(acls).keys()]).size
  const isStored = acls !== undefined && acls.file_of === undefined
  if (findings.length === 0 && (isStored || count > 0)) {
    const what = `the cluster keeps ${counted(count, 'team')}${acls ? ' and an ACL document' : ''}`
    findings.push({ check, level: 'ok', what })
  }
  return findings
}

function fileFindings(acls: Policy['acls'], files: ReadonlyMap<string, string>): Finding[] {
  const inForce = digestOfAcls(acls?.document)
  const differing = [...files].filter(([, digest]) => digest !== inForce).map(([node]) => node)
  if (acls !== undefined && acls.file_of === undefined) {
    if (files.size === 0) return []
    const [level, nodes, how] =
      differing.length > 0
        ? (['warn', differing, 'differ from them, and are ignored'] as const)
        : (['info', [...files.keys()], 'are ignored'] as const)
    const what = `the cluster stores its rules; the --acls files of these nodes ${how}: ${namesText(nodes)}`
    return [{ check, level, what, next: 'Remove the option acls from them.' }]
  }
  if (differing.length > 0) {
    const what =
      acls === undefined
        ? `the leading master has no rules, but these nodes have an --acls file: ${namesText(differing)}`
        : `the rules come from the --acls file of ${acls.file_of}; the files of these nodes differ: ${namesText(differing)}`
    return [{ check, level: 'warn', what, next: move }]
  }
  if (acls === undefined) return []
  const what = `the rules come from the --acls file of ${acls.file_of}, so a change needs a restart`
  const next = 'To keep them in the cluster instead: meseta acl get | meseta acl set -'
  return [{ check, level: 'info', what, next }]
}

function namesText(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : ''
  return `${names.slice(0, namesMax).join(', ')}${more}`
}
