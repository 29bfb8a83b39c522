/** Puts into words the problems that the nodes of a replicated state report (protocol/work/problems.ts). */
import type { ServiceState } from '../../protocol/work/index.ts'
import {
  type NodeProblemCode,
  type NodeProblems,
  nodeProblemCodes,
  totalProblems,
} from '../../protocol/work/problems.ts'
import { counted } from '../base/counted.ts'
import type { Picture } from './picture.ts'
import { type Problem, problem } from './problems.ts'

interface Wording {
  /** Follows "the service NAME" or "the node NAME". */
  readonly cause: (value: number) => string
  readonly next: (service: string) => string
}

const entities = (count: number) => (count === 1 ? '1 entity' : `${count} entities`)
const seeEntities = (service: string) => `See "meseta entity stuck --service ${service}".`
const makeRoom = (service: string) =>
  `Retry or discard the messages: see "meseta entity stuck --service ${service}". Or raise variablesMax, mem or storage.`

const wordings: Readonly<Record<NodeProblemCode, Wording>> = {
  'state-nearly-full': {
    cause: (percent) => `uses ${percent} % of the variables that its state allows`,
    next: () =>
      'Remove entities or variables. Or raise variablesMax in its module, and give its nodes more memory.',
  },
  'state-unreadable': {
    cause: () => 'has a state that cannot read some or all of its own variables',
    next: (service) =>
      `"meseta entity stuck --service ${service}" and the standard error of its nodes say what is lost, and what to do.`,
  },
  'storage-nearly-full': {
    cause: (percent) => `uses ${percent} % of its storage for its state`,
    next: (service) =>
      `Remove entities or variables. Or apply a larger storage, and then run "meseta service move ${service}".`,
  },
  'entities-unreadable': { cause: (count) => `cannot read ${entities(count)}`, next: seeEntities },
  'entities-set-aside': { cause: (count) => `has set ${entities(count)} aside`, next: seeEntities },
  'entities-failing': {
    cause: (count) => `has ${entities(count)} with repeated failures`,
    next: seeEntities,
  },
  'entities-old-mail': {
    cause: (count) => `has ${entities(count)} with overdue messages`,
    next: seeEntities,
  },
  'entities-given-up': {
    cause: (count) => `has given up ${counted(count, 'message')} to its entities`,
    next: seeEntities,
  },
  'entities-short-of-room': {
    cause: (percent) =>
      `uses ${percent} % of the room in its state. It keeps given-up messages, and refuses new work when it is full`,
    next: makeRoom,
  },
  'entities-discarding': {
    cause: (percent) =>
      `uses ${percent} % of the room in its state. From 90 % on, it discards the oldest given-up messages that it need not keep`,
    next: makeRoom,
  },
  'entities-unhosted': {
    cause: (count) => `stores entities of ${counted(count, 'type')} that no node hosts`,
    next: seeEntities,
  },
}

export function reportedProblems({ name, problems = {} }: ServiceState): Problem[] {
  return inWords('service', name, problems)
}

/** Nodes that were started by hand and share a state count together, under the name of the first. */
export function handStartedProblems({ reports }: Picture): Problem[] {
  const states = reports.flatMap(({ state }) => state ?? [])
  return [...Map.groupBy(states, ({ name }) => name)].flatMap(([name, nodes]) =>
    inWords('node', name, totalProblems(nodes.map(({ problems }) => problems))),
  )
}

function inWords(kind: 'service' | 'node', name: string, problems: NodeProblems): Problem[] {
  return nodeProblemCodes.flatMap((code) => {
    const value = problems[code]
    const { cause, next } = wordings[code]
    return value ? problem(code, name, `the ${kind} ${name} ${cause(value)}`, next(name)) : []
  })
}
