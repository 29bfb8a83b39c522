/** What happens in a bad year. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Host } from '../support/hosts/index.ts'
import { interruptedRestore, lostHostReturns, reinstalledHost } from './lost-hosts.ts'
import { changedAddress, frozenDisk, hangs, readOnlyDisk } from './silent-faults.ts'
import { soon, type Year } from './year.ts'

type Events = (year: Year) => Promise<void>

const hour = 3600
/** Longer than the masters wait before they give up on an agent. */
const longFaultMs = 100_000
/** By then TCP repeats a packet only every minute, which must not keep the brokers apart. */
const backedOffMs = 55_000
/** For the events that stop the host of an instance, or the instance itself. */
const restarts = { restartsServices: true }

const onEveryHost =
  (happen: (year: Year, host: Host) => Promise<void>): Events =>
  async (year) => {
    for (const host of [...year.cluster.servers, ...year.cluster.agents]) await happen(year, host)
  }

/** The whole year, in its order. */
export const events = {
  power: onEveryHost(powerLoss),
  cuts: (year) => year.withPrograms(() => onEveryHost(cut)(year)),
  'partial-cuts': (year) => year.withPrograms(() => partialCuts(year)),
  clocks: onEveryHost(clockSteps),
  'long-cut': async (year) => longCut(year, await year.databaseHost()),
  async 'full-disks'(year) {
    await fullDisk(year, await year.leader())
    await fullDisk(year, await year.databaseHost())
    await fullDisk(year, year.client)
  },
  hangs,
  async 'read-only-disks'(year) {
    await readOnlyDisk(year, await year.leader())
    await readOnlyDisk(year, await year.databaseHost())
  },
  async 'frozen-disks'(year) {
    await frozenDisk(year, await year.leader())
    await frozenDisk(year, await year.databaseHost())
  },
  'agent-address': async (year) => changedAddress(year, await year.databaseHost()),
  async clones(year) {
    await clone(year, await year.leader())
    await clone(year, await year.databaseHost())
  },
  keys: replaceKeys,
  move: moveDatabase,
  'lost-host': lostHostReturns,
  'interrupted-restore': interruptedRestore,
  reinstall: reinstalledHost,
  replace: async (year) => replaceServer(year, await year.leader()),
  grow: growAndShrink,
  addresses: newAddresses,
  restore: (year) => restore(year, 3),
  'old-servers': oldServersReturn,
} satisfies Record<string, Events>

export type EventName = keyof typeof events

export async function shortYear(year: Year): Promise<void> {
  await powerLoss(year, await year.databaseHost())
  await cut(year, await year.leader())
  const leader = await year.leader()
  await clockSteps(year, leader)
  await replaceServer(year, leader)
  await moveDatabase(year)
  await restore(year, 1)
}

function powerLoss(year: Year, host: Host): Promise<void> {
  const event = { name: 'power loss', host, restartsServices: year.roleOf(host) === 'agent' }
  return year.event(event, async () => {
    await host.powerOff()
    await year.endure(host)
    await host.powerOn()
  })
}

function cut(year: Year, host: Host): Promise<void> {
  return year.event({ name: 'cut', host }, async () => {
    await host.cut()
    await year.endure(host)
    await host.heal()
  })
}

/** Everybody reaches a majority, but perhaps not through the broker that they are connected to. */
async function partialCuts(year: Year): Promise<void> {
  const { servers, agents } = year.cluster
  const besides = (host: Host) => servers.filter((each) => each !== host)
  const happen = (name: string, host: Host, from: Host[], isPartial: boolean, ms = year.faultMs) =>
    year.event({ name, host, isPartial }, async () => {
      const heal = await host.cutFrom(from)
      await Promise.all([sleep(ms), year.working()])
      await heal()
    })
  for (const server of servers)
    await happen('only clients reach', server, [...besides(server), ...agents], false)
  let leader = await year.leader()
  await happen('cut from servers', leader, besides(leader), false)
  leader = await year.leader()
  await happen('cut between two', leader, besides(leader).slice(0, 1), true, backedOffMs)
  const [one, other] = besides(await year.leader())
  await happen('cut between two', one!, [other!], true)
}

function longCut(year: Year, host: Host): Promise<void> {
  return year.event({ name: 'long cut', host, ...restarts }, async () => {
    await host.cut()
    await year.whileUnhealthy(() => sleep(longFaultMs))
    await year.working(['web', 'job'])
    await host.heal()
  })
}

function clockSteps(year: Year, host: Host): Promise<void> {
  return year.event({ name: 'clock steps', host }, async () => {
    for (const offset of [hour, -hour]) {
      host.setClock(offset)
      const working = () => year.working()
      // Only the clocks of servers decide when jobs are due and logins end.
      await (year.roleOf(host) === 'server' ? year.whileUnhealthy(working) : working())
    }
    host.setClock(0)
  })
}

function fullDisk(year: Year, host: Host): Promise<void> {
  const role = year.roleOf(host)
  return year.event({ name: 'full disk', host, restartsServices: role === 'agent' }, async () => {
    const free = await host.fillDisk()
    // The cluster does not depend on the disk of a proxy.
    if (role === 'proxy') await Promise.all([year.truth.is('healthy'), sleep(year.faultMs)])
    else await year.endure(host)
    await year.working(role === 'proxy' ? undefined : ['web'])
    year.truth.changes()
    await free()
  })
}

/** The copy has the same host name and keys, and older data. It boots while the original is off, too. */
function clone(year: Year, original: Host): Promise<void> {
  const isAgent = year.roleOf(original) === 'agent'
  return year.event({ name: 'cloned', host: original, restartsServices: isAgent }, async () => {
    const [copy] = (await year.cluster.addHosts(1, { empty: true })) as [Host]
    await original.powerOff()
    await copy.copyDiskOf(original)
    await original.powerOn()
    await year.recovered()

    await copy.powerOn()
    await refuses(year, copy, 1)
    await year.truth.is('healthy')
    year.truth.changes()
    await original.powerOff()
    await copy.reboot()
    await refuses(year, copy, 2)
    await year.endure(original)
    await original.powerOn()

    await copy.run('meseta host leave --yes && rm -f /var/tmp/starts')
    // As that command advises. Later events name hosts to the cluster.
    await copy.run(`hostname ${copy.name} && hostname >/etc/hostname`)
    if (isAgent) await year.cluster.join(copy, 'agent')
    else await copy.powerOff()
  })
}

/** @param boots how often it has started */
async function refuses(year: Year, copy: Host, boots: number): Promise<void> {
  const hasEnded = async () => {
    const status = await copy.run('systemctl show --value -p ExecMainStatus meseta')
    const refusals = (await copy.journal('--unit', 'meseta')).match(/has a copy of the disk/g) ?? []
    return status.trim() === '78' && refusals.length >= boots
  }
  await soon('the copy to refuse to start', hasEnded)
  const { stdout } = await copy.try(['pgrep', '-af', 'nats-server|main.js|bin/postgres'])
  if (stdout !== '') year.violate(`the copy runs ${stdout.trim()}`)
}

function replaceKeys(year: Year): Promise<void> {
  return year.event({ name: 'keys replaced' }, async () => {
    await year.cluster.replaceKeys()
    const { code } = await year.people.try('ann', 'service ls')
    if (code === 0) year.violate('a login of the old keys still works')
    await year.renewLogins()
  })
}

function moveDatabase(year: Year): Promise<void> {
  return year.event({ name: 'database moved', ...restarts }, async () => {
    const from = await year.databaseHost()
    await year.truth.is('healthy')
    year.truth.changes()
    await year.people.meseta('ann', 'service move database')
    await year.working()
    if ((await year.databaseHost()) === from) year.violate(`the database is still on ${from.name}`)
    const isGone = async () => (await from.run('find /var/lib/meseta -name PG_VERSION')) === ''
    await soon('the former data to be deleted', isGone)
  })
}

function replaceServer(year: Year, lost: Host): Promise<void> {
  return year.event({ name: 'replaced', host: lost }, async () => {
    await lost.wipe()
    await year.whileUnhealthy(() => year.working())
    await year.cluster.replaceServer(lost)
  })
}

async function growAndShrink(year: Year): Promise<void> {
  const { cluster } = year
  await year.event({ name: 'three servers to five' }, async () => {
    await cluster.addServer()
    await cluster.addServer()
  })
  await year.event({ name: 'five servers to three' }, async () => {
    // None of the servers stays that the settings of the proxy and of the people name.
    for (const host of cluster.servers.slice(0, 2)) {
      await cluster.removeServer(host)
      await host.powerOff()
    }
    await year.client.run('systemctl restart meseta@proxy')
  })
}

function newAddresses(year: Year): Promise<void> {
  const { cluster } = year
  return year.event({ name: 'new addresses' }, async () => {
    await Promise.all(cluster.servers.map((host) => host.powerOff()))
    for (const host of cluster.servers) {
      host.address = host.address.replace(/\d+$/, (last) => `${Number(last) + 100}`)
      await host.powerOn()
    }
    await year.whileUnhealthy(() => year.working(['database', 'web']))
    await cluster.takeNewAddresses()
    await year.renewLogins()
  })
}

/** @param count of the new servers, which have the addresses of old ones */
function restore(year: Year, count: number): Promise<void> {
  const { cluster } = year
  return year.event({ name: 'all servers lost, restore' }, async () => {
    const backup = await backUp(year)
    await Promise.all(cluster.servers.map((host) => host.wipe()))
    await year.whileUnhealthy(() => year.working(['database', 'web']))
    const hosts = cluster.servers.slice(0, count)
    for (const host of hosts) {
      await host.powerOn()
      await host.install()
    }
    await cluster.restore(backup, hosts)
  })
}

/** The old servers have a majority, their own brokers, and all but one of the agents to themselves. */
async function oldServersReturn(year: Year): Promise<void> {
  const { cluster } = year
  const old = cluster.servers
  await year.event({ name: 'old servers after a restore' }, async () => {
    const backup = await backUp(year)
    await Promise.all(old.map((host) => host.powerOff()))
    await year.whileUnhealthy(() => year.working(['database', 'web']))
    await cluster.restore(backup, await cluster.addHosts(3))
    await cluster.rejoin(cluster.agents[0]!)
    await year.working(['job'])
    await Promise.all(old.map((host) => host.powerOn()))
    // The other agents, the proxy and the people learn of the new servers from the old ones.
    await year.recovered()
    await year.truth.is('healthy')
    for (const host of old) {
      const { stdout, stderr } = await host.try('meseta server ls')
      if (!/retired/.test(stderr)) year.violate(`${host.name} is not retired: ${stdout}${stderr}`)
    }
  })
  // Only now has each person used a login, and so learned of the new servers.
  await Promise.all(old.map((host) => host.powerOff()))
}

async function backUp(year: Year): Promise<string> {
  const backup = await year.cluster.backUp()
  // Runs that the backup does not know must not start again either.
  await year.working()
  return backup
}
