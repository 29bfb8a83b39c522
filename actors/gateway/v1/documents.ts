/**
 * Converts the cluster's documents to Mesos documents: removes Meseta's own fields, and fills in
 * missing ones.
 */

import { isObject } from '../../../protocol/schemas/is-object.ts'
import type { AgentInfo, VersionInfo } from '../../../protocol/v1/agent.ts'
import { agentAddress, agentPid } from '../cluster/addresses.ts'

export type Document = Readonly<Record<string, unknown>>

/** The address of the gateway, which for Mesos clients is the master. */
export interface MasterAddress {
  readonly hostname: string
  readonly ip: string
  readonly port: number
}

/**
 * Clients decide by the version of masters and agents what they may use, so they get the Mesos
 * version with the same API.
 */
export const mesosVersion = '1.11.0'

/** What Mesos' masters of that version say of themselves. */
export const masterCapabilities = ['AGENT_UPDATE', 'AGENT_DRAINING', 'QUOTA_V2'] as const

/** Meseta's own version is in `git_tag`. */
export function mesosBuild(info: VersionInfo): VersionInfo {
  return { ...info, version: mesosVersion, git_tag: `meseta-${info.version}` }
}

/** Conversions of operators' answers, by type of call. */
export function operatorDocument(answer: Document, master: MasterAddress): Document {
  const shownAgents = (body: Document) => mapDocuments(body, 'agents', agentDocument)
  switch (answer.type) {
    case 'GET_AGENTS':
      return mapField(answer, 'get_agents', shownAgents)
    case 'GET_STATE':
      return mapField(answer, 'get_state', (state) => mapField(state, 'get_agents', shownAgents))
    case 'GET_MASTER':
      return mapField(answer, 'get_master', ({ epoch: _, masters: __, master_info, ...rest }) => ({
        ...rest,
        ...(isObject(master_info) && { master_info: masterInfo(master_info, master) }),
      }))
    case 'GET_VERSION':
      return mapField(answer, 'get_version', ({ version_info }) => ({
        version_info: mesosBuild(version_info as VersionInfo),
      }))
    case 'GET_ROLES':
      return mapField(answer, 'get_roles', (body) =>
        mapDocuments(
          body,
          'roles',
          ({ allocated: _, offered: _o, reserved: _r, consumed: _c, quota: _q, ...role }) => role,
        ),
      )
    case 'GET_QUOTA':
      return mapField(answer, 'get_quota', (body) => mapField(body, 'status', quotaStatus))
    default:
      return answer
  }
}

/** An agent as Mesos describes it. */
export function agentDocument(agent: Document): Document {
  const info = agent.agent_info as AgentInfo
  const agent_info = { ...info, port: agentAddress(info).port }
  return { ...agent, agent_info, pid: agentPid(info), version: mesosVersion }
}

/** Mesos clients read the master's address here. */
export function masterInfo(info: Document, { hostname, ip, port }: MasterAddress): Document {
  return {
    ...info,
    version: mesosVersion,
    capabilities: masterCapabilities.map((type) => ({ type })),
    ip: addressNumber(ip),
    port,
    pid: `master@${ip}:${port}`,
    hostname,
    address: { hostname, ip, port },
  }
}

/** An IPv4 address as Mesos encodes it, with the first byte lowest. 0 for any other address. */
export function addressNumber(ip: string): number {
  const bytes = ip.split('.').map(Number)
  if (bytes.length !== 4) return 0
  return bytes.reduceRight((sum, byte) => sum * 256 + byte, 0)
}

/** Adds the list of guarantees for clients older than limits. */
function quotaStatus(status: Document): Document {
  const { configs = [] } = status as { configs?: readonly Document[] }
  const infos = configs.flatMap(({ role, guarantees }) => {
    const guarantee = Object.entries((guarantees ?? {}) as Record<string, Document>).map(
      ([name, scalar]) => ({ name, type: 'SCALAR', scalar }),
    )
    return guarantee.length === 0 ? [] : [{ role, guarantee }]
  })
  const plain = mapDocuments(status, 'configs', ({ consumed: _, ...config }) => config)
  return infos.length === 0 ? plain : { ...plain, infos }
}

/** Changes one field of a document, if it is present. */
export function mapField(
  document: Document,
  field: string,
  change: (body: Document) => Document,
): Document {
  const body = document[field]
  return isObject(body) ? { ...document, [field]: change(body) } : document
}

/** Changes each document of a list. */
export function mapDocuments(
  document: Document,
  field: string,
  change: (item: Document) => Document,
): Document {
  const items = document[field]
  return Array.isArray(items) ? { ...document, [field]: items.map(change) } : document
}
