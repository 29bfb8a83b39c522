/** `meseta service storage` and `wipe`: data that outlives its instance. */
import {
  DestroyVolumes,
  GetHealth,
  UnreserveResources,
} from '../../../../protocol/operator/index.ts'
import {
  ForgetStorage,
  GetStorage,
  homeLabel,
  type WorkHome,
} from '../../../../protocol/work/index.ts'
import { codeOf, usage } from '../../../base/command-error.ts'
import { agentsOf } from '../../../cluster/agents.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { agentIdOf, partOf, reservationsOf, volumesOf } from '../../../cluster/reserved.ts'
import {
  connectionSettings,
  outputSettings,
  yesSetting,
} from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import { sizeText } from '../../../terminal/amounts.ts'
import { type Listing, renderListing } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { command } from '../../options/command.ts'

export const storage = clusterCommand({
  name: 'storage',
  operands: '<name>',
  summary: "Show the location of a service's data, even if the service was removed.",
  examples: [['meseta service storage db', 'hosts and volumes of each instance']],
  shared: { ...roleSetting, ...outputSettings },
  async run({ client, options, operands: [name = ''], terminal }) {
    const { get_storage } = await callScheduler(client, GetStorage, { get_storage: { name } })
    terminal.out(renderListing(listing, get_storage.homes, options.output, terminal))
  },
})

export const wipe = command({
  name: 'wipe',
  operands: '<name> [index]',
  summary: 'Delete the data of a service, or of one instance.',
  about:
    'The instances must have ended, so remove the service or scale it down first. If the host of the data is lost, the instance starts on another host with empty volumes.',
  examples: [
    ['meseta service wipe db --yes', 'all data of a removed service'],
    ['meseta service wipe db 2 --yes', 'the data of instance 2, whose host is lost'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  own: yesSetting,
  run: ({ options, operands: [name = '', text], terminal }) => {
    if (text !== undefined && !/^\d{1,5}$/.test(text))
      throw usage(`the index must be a number, not ${text}`)
    const index = text === undefined ? {} : { index: Number(text) }
    return withCluster(options, async (client) => {
      const { get_storage } = await callScheduler(client, GetStorage, { get_storage: { name } })
      const meant = get_storage.homes.filter(
        (home) => text === undefined || home.index === Number(text),
      )
      if (meant.length === 0) {
        terminal.out(`${name} has no data${text === undefined ? '' : ` of instance ${text}`}\n`)
        return
      }
      if (!options.yes) {
        const hosts = [...new Set(meant.map(({ hostname }) => hostname))].join(', ')
        throw usage(
          `this deletes the data of ${name} on ${hosts} (instances: ${meant.map(({ index }) => index).join(', ')})`,
          'Add --yes to confirm.',
        )
      }
      await deleteData(client, { name, ...index }, terminal)
    })
  },
})

/** Of all instances of a service, or of one. They must have ended. */
export async function deleteData(
  client: ClusterClient,
  forget_storage: { readonly name: string; readonly index?: number },
  terminal: Terminal,
): Promise<void> {
  const forgotten = await callScheduler(client, ForgetStorage, { forget_storage })
  for (const home of forgotten.forget_storage.homes) await destroy(client, home, terminal)
}

/** Destroys the volumes of an instance and removes its reservations. */
async function destroy(client: ClusterClient, home: WorkHome, terminal: Terminal): Promise<void> {
  const { id, index, hostname } = home
  const all = await agentsOf(client)
  // The agent may have a new id since the instance last ran.
  const agent =
    all.find((each) => agentIdOf(each) === home.agent_id) ??
    volumesOf(all).find((volume) => volume.id in home.volumes)?.agent
  if (agent === undefined || !(await isListening(client, agentIdOf(agent)))) {
    terminal.note(
      `${hostname} is unreachable: when it is back, delete the data with "meseta volume rm ${Object.keys(home.volumes).join(' ')}"`,
    )
    return
  }
  const agent_id = { value: agentIdOf(agent) }
  const volumes = volumesOf([agent])
    .filter((volume) => volume.id in home.volumes)
    .map(({ resource }) => resource)
  if (volumes.length > 0)
    await client.master(DestroyVolumes, { destroy_volumes: { agent_id, volumes } })
  const after = (await agentsOf(client)).filter((each) => agentIdOf(each) === agent_id.value)
  const own = reservationsOf(after).filter(({ stack }) =>
    stack.at(-1)?.labels?.labels?.some((label) => label.key === homeLabel && label.value === id),
  )
  for (const reservation of own) {
    const resources = partOf([reservation], [])
    if (resources.length > 0)
      await client.master(UnreserveResources, { unreserve_resources: { agent_id, resources } })
  }
  terminal.out(`deleted the data of instance ${index} on ${agent.agent_info.hostname}\n`)
}

/** The master accepts operations for an agent that does not know its id yet, which drops them. */
function isListening(client: ClusterClient, agent: string): Promise<boolean> {
  return client.agent(agent, GetHealth).then(
    () => true,
    (error) => !['NO_RESPONDERS', 'TIMEOUT'].includes(codeOf(error) ?? ''),
  )
}

const listing: Listing<WorkHome> = {
  empty: 'The service has no data.',
  name: ({ volumes }) => Object.keys(volumes).join(' '),
  document: (home) => home,
  columns: [
    { title: 'INDEX', value: ({ index }) => String(index), right: true },
    { title: 'HOST', value: ({ hostname }) => hostname },
    {
      title: 'VOLUMES',
      value: ({ volumes }) =>
        Object.entries(volumes)
          .map(([id, megabytes]) => `${id} (${sizeText(megabytes)})`)
          .join(', '),
    },
    { title: 'USED', value: ({ used }) => (used ? 'yes' : 'no') },
  ],
}
