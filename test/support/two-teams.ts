/** A cluster in memory with two teams. */
import { parseResources } from '../../src/resources/index.ts'
import { assert } from './suite.ts'
import { WorkWorld, type WorkWorldOptions } from './work-world.ts'

/** Ann is in shop, and Bob in lab. Each call resolves with the message of its refusal. */
export async function cluster(
  resources = 'cpus:6;mem:3000;disk:900;ports:[31000-31089]',
  agents = 1,
  options: Pick<WorkWorldOptions, 'master' | 'scheduler'> = {},
) {
  const guarded = { authenticate: true }
  const w = await WorkWorld.start({
    ...options,
    master: { ...guarded, ...options.master },
    agent: guarded,
    agents,
    resources,
  })
  const send =
    (subject: string) =>
    (login: string | undefined, type: string, fields: object = {}) =>
      w.request(`meseta.${subject}.call`, { type, [type.toLowerCase()]: fields }, login)
  const work = send('work')
  const master = send('master')
  const admin = async (type: string, fields: object) => {
    assert.is((await master(undefined, type, fields)).error, undefined)
    await w.world.advance(2000)
  }
  const setTeam = (name: string, settings = {}) => admin('ADD_TEAM', { name, settings })
  await w.until(async () => (await master(undefined, 'GET_AGENTS'))?.get_agents?.agents.length > 0)
  for (const [team, name] of Object.entries({ shop: 'ann', lab: 'bob' })) {
    // Hosts in memory cannot enforce limits.
    await setTeam(team, { users: ['nobody'], memory_limit: false, processes: 0 })
    await admin('ADD_MEMBER', { team, name })
  }
  const agent_id = (await master(undefined, 'GET_AGENTS')).get_agents.agents[0].agent_info.id
  const reservation = (text: string, role: string) => ({
    agent_id,
    resources: reserved(text, role),
  })
  return {
    w,
    work,
    master,
    setTeam,
    reservation,
    setQuota: (role: string, quota: object) =>
      admin('UPDATE_QUOTA', { quota_configs: [{ role, ...quota }] }),
    reserve: async (login: string | undefined, text: string, role = 'lab') =>
      (await master(login, 'RESERVE_RESOURCES', reservation(text, role))).error?.message,
    apply: async (login: string | undefined, documents: object) =>
      (await work(login, 'APPLY_WORK', { work: documents })).error?.message,
  }
}

export function reserved(text: string, role: string, more = {}) {
  const parsed = parseResources(text)
  if (!parsed.ok) throw new Error(`cannot read ${text}`)
  return parsed.value.map((each) => ({
    ...each,
    reservations: [{ type: 'DYNAMIC', role, ...more }],
  }))
}

export const sleeper = { command: 'sleep infinity', user: 'nobody' }
export const routed = (route: unknown) => ({ ...sleeper, count: 0, ports: ['http'], route })
