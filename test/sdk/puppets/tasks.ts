/** The commands for the scenarios about tasks. `tasks.py` is its twin. */
import { isTerminal } from '../../../protocol/v1/status.ts'
import type { Fields } from '../program.ts'
import { offerFor } from './framework.ts'
import type { Puppet } from './puppet.ts'

/** The text AGENT stands for the id of the offer's agent. */
export async function accept(puppet: Puppet, { need, operations }: Fields): Promise<void> {
  const offer = await offerFor(puppet, need)
  const filled = JSON.parse(JSON.stringify(operations).replaceAll('AGENT', offer.agent_id.value))
  puppet.connected.driver.accept([offer], filled, { refuse_seconds: 0 })
}

export function states({ connected }: Puppet): Fields {
  return Object.fromEntries(connected.driver.tasks)
}

/** From now on, a final status causes the event `failing`, and is never processed. */
export function fail(puppet: Puppet): void {
  puppet.callbacks.update = ({ state }) => {
    if (!isTerminal(state)) return
    puppet.emit('failing')
    throw new Error('the database is down')
  }
}
