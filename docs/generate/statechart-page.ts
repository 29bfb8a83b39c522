/** Generates the page of statecharts from the machines that the components run. */
import type { AnyStateMachine, AnyStateNode } from 'xstate'
import { agentMachine } from '../../actors/agent/machine.ts'
import { lifecycle as allocator } from '../../actors/allocator/machine.ts'
import { lifecycle as election } from '../../actors/election/machine.ts'
import { commandMachine } from '../../actors/executor/command-machine.ts'
import { customMachine } from '../../actors/executor/custom-machine.ts'
import { lifecycle as replica } from '../../actors/log/replica/machine.ts'
import { lifecycle as master } from '../../actors/master/machine.ts'
import { lifecycle as registrar } from '../../actors/registrar/machine.ts'
import { lifecycle as updates } from '../../actors/updates/machine.ts'
import { lifecycle as framework } from '../../src/framework/scheduler.ts'

/** These machines are drawn and never started. */
const noActions = {} as never

const charts: ReadonlyArray<readonly [title: string, file: string, machine: AnyStateMachine]> = [
  ['Master', 'actors/master/machine.ts', master],
  ['Allocator', 'actors/allocator/machine.ts', allocator],
  ['Registrar', 'actors/registrar/machine.ts', registrar],
  ['Election', 'actors/election/machine.ts', election],
  ['Log replica', 'actors/log/replica/machine.ts', replica],
  ['Agent', 'actors/agent/machine.ts', agentMachine(noActions)],
  ['Status-update manager', 'actors/updates/machine.ts', updates],
  ['Command executor', 'actors/executor/command-machine.ts', commandMachine(noActions)],
  ['Custom executor', 'actors/executor/custom-machine.ts', customMachine(noActions)],
  ['Scheduler of the SDK', 'src/framework/scheduler.ts', framework],
]

export function statechartPage(): string {
  const head = `# Statecharts

The life cycle of each component is an XState machine. \`npm run docs\` draws this page from those machines.
\`meseta actor info\` shows the state of a running actor.

Most messages change no state. They go to a table of handlers, if the current state accepts them. A handler raises an
event when the life cycle must move on. An actor that crashes has no state for that: its supervisor starts a new one.
`
  const sections = charts.map(
    ([title, file, machine]) =>
      `## ${title}\n\n\`${file}\`\n\n\`\`\`mermaid\n${diagram(machine.root)}\n\`\`\`\n`,
  )
  return [head, ...sections].join('\n')
}

/** A Mermaid diagram of a machine without nested states. */
function diagram(root: AnyStateNode): string {
  const states = Object.values(root.states)
  const everywhere = arrows(root, 'any')
  const lines = [
    `[*] --> ${root.initial.target[0]?.key}`,
    ...states.flatMap((state) => arrows(state, state.key)),
    ...(everywhere.length > 0 ? ['state "any state" as any', ...everywhere] : []),
    ...states.filter(({ type }) => type === 'final').map(({ key }) => `${key} --> [*]`),
  ]
  return ['stateDiagram-v2', ...lines.map((line) => `  ${line}`)].join('\n')
}

/** One arrow for each target, with all events that lead there. */
function arrows(state: AnyStateNode, from: string): string[] {
  const labels = new Map<string, string[]>()
  for (const transition of [...[...state.transitions.values()].flat(), ...(state.always ?? [])]) {
    const target = transition.target?.[0]?.key
    if (target === undefined) continue
    const delay = state.after.find(({ eventType }) => eventType === transition.eventType)?.delay
    const label = delay === undefined ? transition.eventType || 'at once' : `after ${delay}`
    labels.set(target, [...(labels.get(target) ?? []), label])
  }
  return [...labels].map(([target, events]) => `${from} --> ${target}: ${events.join(', ')}`)
}
