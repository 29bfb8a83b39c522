/** Hosts that the operator gives up: one returns with its tasks, and one is reinstalled under its name. */
import type { Host } from '../support/hosts/index.ts'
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

    await host.heal()
    cluster.returned = [host]
    for (const surplus of await year.surplusTasks()) year.violate(surplus)
    await soon('the host to say how it joins anew', async () =>
      /declared the host \w+ lost/.test(await host.journal('--unit', 'meseta')),
    )
    cluster.returned = []
    await cluster.join(host, 'agent')
  })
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
