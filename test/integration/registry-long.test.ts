/** The registry outlives all masters: in a file, and in new masters of another number. */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { GetAgents, GetMaster } from '../../protocol/operator/index.ts'
import { clusterFor } from '../support/cluster.ts'
import { meseta } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('registry backups')
const directory = temporaryDirectory('registry')
const file = join(directory, 'registry.json')
const backups = join(directory, 'backups')
const cluster = clusterFor(test, {
  masters: 3,
  masterFlags: { 'lease-ms': 3000, 'backup-dir': backups },
})

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await meseta(args, { MESETA_NATS_URL: cluster().natsUrl })
  assert.is(code, 0, stderr)
  return stdout
}

async function agentIds(): Promise<string[]> {
  const { get_agents } = await cluster().client.master(GetAgents)
  return get_agents.agents.map(({ agent_info }) => agent_info.id?.value ?? '')
}

test('after the permanent loss of a majority, new masters take over from the survivor', async () => {
  const agents = await agentIds()
  await run('quota', 'set', 'web', '--limit', 'cpus:2')
  await until(() => readdirSync(backups).length > 0, { what: 'a backup by the leader' })
  const [kept = '', ...lost] = cluster().masters
  // A majority confirms a change, so one master may hear of it later.
  const hasQuota = async () => /"web"/.test(await run('registry', 'save', '--node', kept, '-'))
  await until(hasQuota, { what: `the quota to reach ${kept}` })
  for (const name of lost) await cluster().kill(name)
  await run('registry', 'save', '--node', kept, file)
  assert.match(await run('registry', 'show', file), /quotas +web/)
  await cluster().kill(kept)
  for (const name of cluster().masters) {
    rmSync(join(cluster().directory, name), { recursive: true })
    mkdirSync(join(cluster().directory, name))
  }
  await Promise.all(cluster().masters.map((name) => cluster().start(name)))
  // The agent may ignore the new masters until the restore, because their epochs start again.
  await cluster().replicasVoting()
  const quotas = await until(() => run('quota', 'ls'), { what: 'a leader among the new masters' })
  assert.match(quotas, 'No role has a quota')
  await run('registry', 'restore', file)
  await cluster().agentsActive(1)
  assert.match(await run('quota', 'ls'), /web/)
  assert.equal(await agentIds(), agents)
  const { saved } = JSON.parse(readFileSync(file, 'utf8'))
  const { get_master } = await cluster().client.master(GetMaster)
  assert.ok((get_master.epoch ?? 0) > Date.parse(saved), 'epochs continue from the time')
})

test('a registry in use is replaced only by force', async () => {
  const refused = await meseta(['registry', 'restore', file], {
    MESETA_NATS_URL: cluster().natsUrl,
  })
  assert.is(refused.code, 1)
  assert.match(refused.stderr, /CONFLICT.*\n.*--force/)
  await run('registry', 'restore', '--force', file)
  await cluster().agentsActive(1)
  assert.match(await run('quota', 'ls'), /web/)
})

test.run()
