/** Generates the page of statecharts from the machines that the components run. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate'
import { agentMachine } from '../../actors/agent/machine.ts'
import { lifecycle as allocator } from '../../actors/allocator/machine.ts'
import { hostMachine } from '../../actors/daemon/host/machine.ts'
import { backupsMachine } from '../../actors/daemon/server/backups/machine.ts'
import { serverMachine } from '../../actors/daemon/server/machine.ts'
import { lifecycle as election } from '../../actors/election/machine.ts'
import { commandMachine } from '../../actors/executor/command-machine.ts'
import { customMachine } from '../../actors/executor/custom-machine.ts'
import { lifecycle as replica } from '../../actors/log/replica/machine.ts'
import { lifecycle as master } from '../../actors/master/machine.ts'
import { lifecycle as registrar } from '../../actors/registrar/machine.ts'
import { lifecycle as scheduler } from '../../actors/scheduler/machine.ts'
import { lifecycle as updates } from '../../actors/updates/machine.ts'
import { restoreMachine } from '../../src/backup/data/restore/machine.ts'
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
  ['Scheduler of services and jobs', 'actors/scheduler/machine.ts', scheduler],
  ['Daemon of a host', 'actors/daemon/host/machine.ts', hostMachine],
  ['Server', 'actors/daemon/server/machine.ts', serverMachine],
  ['Regular backups', 'actors/daemon/server/backups/machine.ts', backupsMachine],
  ['Restore of data', 'src/backup/data/restore/machine.ts', restoreMachine],
  ['Scheduler of the SDK', 'src/framework/scheduler.ts', framework],
]

export function statechartPage(): string {
  const head = `# Statecharts

The components below have an XState machine for their life cycle. Others, such as the host of entities, are plain tables of handlers.
\`npm run docs\` draws this page from those machines.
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

function diagram(root: AnyStateNode): string {
  const everywhere = arrows(root, 'any').map(({ line }) => line)
  const lines = [
    ...inside(
      root,
      descendantsOf(root).flatMap((state) => arrows(state, nameOf(state))),
    ),
    ...(everywhere.length > 0 ? ['state "any state" as any', ...everywhere] : []),
    ...Object.values(root.states)
      .filter(({ type }) => type === 'final')
      .map(({ key }) => `${key} --> [*]`),
  ]
  return ['stateDiagram-v2', ...indented(lines)].join('\n')
}

interface Arrow {
  /** Mermaid draws a state in the block that names it, so an arrow that leaves a block stands outside of all. */
  readonly block: AnyStateNode | undefined
  readonly line: string
}

/** The lines between the braces of a state. */
function inside(parent: AnyStateNode, all: readonly Arrow[]): string[] {
  const declare = (state: AnyStateNode) => {
    const name = nameOf(state)
    const title = name === state.key ? [] : [`state "${state.key}" as ${name}`]
    if (Object.keys(state.states).length === 0) return title
    return [...title, `state ${name} {`, ...indented(inside(state, all)), '}']
  }
  const states = Object.values(parent.states)
  if (parent.type === 'parallel')
    return states.flatMap((region) => ['--', ...declare(region)]).slice(1)
  return [
    `[*] --> ${nameOf(parent.initial.target[0]!)}`,
    ...states.flatMap(declare),
    ...all.filter(({ block }) => block === parent).map(({ line }) => line),
  ]
}

/** One arrow for each target, with all events that lead there. */
function arrows(state: AnyStateNode, from: string): Arrow[] {
  const labels = new Map<AnyStateNode, string[]>()
  for (const transition of [...[...state.transitions.values()].flat(), ...(state.always ?? [])]) {
    const target = transition.target?.[0]
    if (target !== undefined)
      labels.set(target, [...(labels.get(target) ?? []), labelOf(state, transition)])
  }
  return [...labels].map(([target, events]) => ({
    block: target.parent === state.parent ? state.parent : state.machine.root,
    line: `${from} --> ${nameOf(target)}: ${events.join(', ')}`,
  }))
}

function labelOf(state: AnyStateNode, { eventType, guard }: AnyTransitionDefinition): string {
  const delay = state.after.find((each) => each.eventType === eventType)?.delay
  const outcome = /^xstate\.(done|error)\.actor/.exec(eventType)?.[1]
  const event = delay === undefined ? (outcome ?? eventType) : `after ${delay}`
  const condition = typeof guard === 'object' ? guard.type : guard
  return typeof condition === 'string' ? `${event} if ${condition}`.trim() : event || 'at once'
}

const nameOf = ({ path }: AnyStateNode) => path.join('_')
const indented = (lines: readonly string[]) => lines.map((line) => `  ${line}`)

function descendantsOf({ states }: AnyStateNode): AnyStateNode[] {
  return Object.values(states).flatMap((state) => [state, ...descendantsOf(state)])
}
