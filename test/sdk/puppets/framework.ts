/** The commands that most scenarios need. `framework.py` is its twin. */
import type { Offer } from '../../../protocol/v1/offer.ts'
import { connectScheduler, type Need, Room } from '../../../src/framework/index.ts'
import type { Launch, Start } from '../program.ts'
import type { Puppet } from './puppet.ts'

const ownEnvironment = { ...process.env }

export async function start(puppet: Puppet, args: Start): Promise<void> {
  const { env, id, role, servers, credentials, cluster, javascript = {} } = args
  Object.assign(process.env, env)
  const defaults: Puppet['callbacks'] = {
    subscribed: ({ frameworkId }) => puppet.emit('subscribed', { id: frameworkId }),
    disconnected: (reason) => puppet.emit('disconnected', { reason }),
    update: (status) => puppet.emit('update', { ...status, task: status.task_id.value }),
    offers(offers, driver) {
      const rest = offers.filter((offer) => {
        const at = puppet.takers.findIndex((takes) => takes(offer))
        return at < 0 || puppet.takers.splice(at, 1).length === 0
      })
      driver.decline(rest, { refuse_seconds: 0.2 })
    },
  }
  puppet.callbacks = { ...defaults, ...puppet.callbacks }
  const connecting = connectScheduler({
    ...(servers !== undefined && { servers }),
    ...(credentials !== undefined && { credentialsFile: credentials }),
    ...(cluster !== undefined && { cluster }),
    ...javascript,
    framework: {
      ...{ name: 'puppet', ...(id && { id: { value: id } }), ...(role && { role }) },
      ...javascript.framework,
    },
    callbacks: puppet.callbacks,
  })
  // Python reports a failed login as the end of the framework.
  const end = (error?: unknown) => puppet.emit('ended', error ? puppet.describe(error) : {})
  await connecting.then((connected) => {
    puppet.connected = connected
    connected.driver.want([])
    connected.ended.then(end, end)
  }, end)
}

export function principal({ connected }: Puppet): string | null {
  return connected.principal ?? null
}

/** Resolves with an offer that fits. The caller answers it. */
export async function offerFor(puppet: Puppet, need: Need): Promise<Offer> {
  const { driver } = puppet.connected
  const offered = new Promise<Offer>((resolve) => {
    puppet.takers.push((offer) => {
      const fits = new Room(offer).lacks(need).length === 0
      if (fits) resolve(offer)
      return fits
    })
  })
  driver.want([{ ...need, count: 1 }])
  const offer = await offered
  if (puppet.takers.length === 0) driver.want([])
  return offer
}

export async function launch(puppet: Puppet, { tasks }: { tasks: Launch[] }): Promise<void> {
  const need = { cpus: 0.01, mem: 16 }
  const offer = await offerFor(puppet, { cpus: 0.01 * tasks.length, mem: 16 * tasks.length })
  const room = new Room(offer)
  const infos = tasks.map(({ id, command, fields }) => ({
    name: 'task',
    task_id: { value: id },
    agent_id: offer.agent_id,
    resources: room.take(need),
    command: { value: command },
    ...fields,
  }))
  puppet.connected.driver.launch([offer], infos, { refuse_seconds: 0 })
}

export function kill({ connected }: Puppet, { task }: { task: string }): void {
  connected.driver.kill(task)
}

export function teardown({ connected }: Puppet): void {
  connected.driver.teardown()
}

export async function close({ connected }: Puppet): Promise<void> {
  await connected.close()
}

/** Makes the process ready for another scenario. */
export async function reset(puppet: Puppet): Promise<void> {
  if (puppet.connected !== undefined) {
    if (!puppet.connected.driver.ended) teardown(puppet)
    await puppet.connected.ended.catch(() => {})
  }
  for (const name of Object.keys(process.env)) delete process.env[name]
  Object.assign(process.env, ownEnvironment)
}
