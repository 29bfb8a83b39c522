/** Hosts that the operator gives up: they return with their tasks or their data, or are reinstalled under their names. */
import type { Host } from '../support/hosts/index.ts'
import { slowRestore } from './workloads.ts'
import { soon, type Year } from './year.ts'

export async function lostHostReturns(year: Year): Promise<void> {
  const { cluster } = year
  const host = await year.webHost()
  await year.event({ name: 'lost, returns', host, restartsServices: true }, async () => {
    await host.cut()
    await year.endure(host)
    await soon('the host to be given up', () => cluster.meseta(`host lost ${host.name} --yes`))
    cluster.agents = cluster.agents.filter((each) => each !== host)
    await year.recovered()

    const awaitDismissal = await watchDismissal(host)
    await host.heal()
    cluster.returned = [host]
    for (const surplus of await year.surplusTasks()) year.violate(surplus)
    await awaitDismissal()
    cluster.returned = []
    await cluster.join(host, 'agent')
  })
}

/** A slow reboot is taken for a loss. The audit at the end shows that the writes since the backup are kept. */
export async function interruptedRestore(year: Year): Promise<void> {
  const { cluster } = year
  const host = await year.databaseHost()
  const restore = 'backup restore-data cluster.backup --passphrase-file passphrase'
  await year.event({ name: 'interrupted restore', host, restartsServices: true }, async () => {
    await cluster.backUp()
    await year.working(['database'])
    await host.powerOff()
    const said = await soon('the host to be given up', () =>
      cluster.meseta(`host lost ${host.name} --yes`),
    )
    if (!/gave up the volume \S+ \(instance 0 of \S*database\)/.test(said))
      year.violate(`"host lost" does not list the volume of the database: ${said}`)
    cluster.agents = cluster.agents.filter((each) => each !== host)

    for (const each of cluster.agents) await each.run(`touch ${slowRestore}`)
    await cluster.servers[0]!.run(`meseta ${restore} >restore.log 2>&1 &
      for _ in $(seq 600); do grep -q '^restoring' restore.log && break; sleep 0.3; done
      kill -TERM $!; wait; grep '^restoring' restore.log || { cat restore.log >&2; false; }`)
    for (const each of cluster.agents) await each.run(`rm ${slowRestore}`)

    const awaitDismissal = await watchDismissal(host)
    await host.powerOn()
    await awaitDismissal()
    await cluster.join(host, 'agent')
    await year.recovered()
    if ((await year.databaseHost()) !== host) year.violate('the database has left its data')
    const repeated = await cluster.meseta(restore)
    if (!repeated.startsWith('left out')) year.violate(`a plain restore says: ${repeated}`)
    if (/store \S+ is closed/.test(await host.journal('--unit', 'meseta')))
      year.violate('the agent has crashed on its closed store')
  })
}

/** Call this before the host returns. The result waits until it has said how it joins anew. */
async function watchDismissal(host: Host): Promise<() => Promise<unknown>> {
  const count = async () =>
    (await host.journal('--unit', 'meseta')).split(/declared the host \w+ lost/).length
  const before = await count()
  return () => soon('the host to say how it joins anew', async () => (await count()) > before)
}

export async function reinstalledHost(year: Year): Promise<void> {
  const { cluster } = year
  const host = await year.webHost()
  await year.event({ name: 'reinstalled', host, restartsServices: true }, async () => {
    await host.wipe()
    await year.whileUnhealthy(() => soon('the masters to give up', () => isUnreachable(year, host)))
    cluster.agents = cluster.agents.filter((each) => each !== host)
    await host.powerOn()
    await host.install()
    await cluster.join(host, 'agent')

    const ids = () => cluster.meseta('agent ls -o name')
    const before = await ids()
    await cluster.meseta(`host lost ${host.name} --yes`)
    if (await isUnreachable(year, host)) year.violate('the old agent is still awaited')
    await year.recovered()
    if ((await ids()) !== before) year.violate('"host lost" has harmed the new host')
  })
}

async function isUnreachable({ cluster }: Year, { name }: Host): Promise<boolean> {
  return new RegExp(`\\b${name} +unreachable`).test(await cluster.meseta('agent ls'))
}
