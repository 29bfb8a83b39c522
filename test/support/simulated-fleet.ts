/** A scheduler on a virtual clock, with many agents whose tasks run nothing. */
import Value from 'typebox/value'
import simulatedAgents from '../../actors/simulated-agents/index.ts'
import { WorkWorld } from './work-world.ts'

export const small = { command: 'sleep infinity', cpus: 0.1, mem: 32, update: { healthy_after: 0 } }

export async function withAgents(
  count: number,
  run: (w: WorkWorld) => Promise<void>,
): Promise<void> {
  const w = await WorkWorld.start({ agents: 0 })
  try {
    const options = Value.Default(simulatedAgents.options, { count, task_ms: -1 })
    const context = { ports: w.world.ports('fleet'), cluster: 'meseta', node: 'fleet' }
    const children = await simulatedAgents.children(options as never, context)
    await w.world.start('fleet', { children })
    await w.world.advance(2000)
    await run(w)
  } finally {
    await w.stop()
  }
}
