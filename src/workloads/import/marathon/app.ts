/** Marathon's apps, and how to find them in its documents. */
import { isTable } from '../../literal.ts'
import type { Constraint } from '../constraints.ts'
import type { Parameter, Volume } from '../container.ts'
import { withoutNulls } from '../nulls.ts'
import { appsAt, fullPath, nameOf } from './paths.ts'

export type Labels = Readonly<Record<string, string>>

/** The used fields of an app in Marathon's API. */
export interface MarathonApp {
  readonly id: string
  readonly cmd?: string
  readonly args?: readonly string[]
  readonly instances?: number
  readonly cpus?: number
  readonly mem?: number
  readonly disk?: number
  readonly gpus?: number
  readonly user?: string
  readonly env?: Readonly<Record<string, unknown>>
  readonly secrets?: Readonly<Record<string, { readonly source?: string }>>
  readonly constraints?: readonly Constraint[]
  readonly dependencies?: readonly string[]
  readonly labels?: Labels
  readonly ports?: readonly number[]
  readonly portDefinitions?: readonly AppPort[]
  readonly requirePorts?: boolean
  readonly networks?: ReadonlyArray<{ readonly mode?: string; readonly name?: string }>
  /** The older form of `networks`. */
  readonly ipAddress?: { readonly networkName?: string }
  readonly container?: Container
  readonly fetch?: ReadonlyArray<{ readonly uri: string }>
  readonly uris?: readonly string[]
  readonly upgradeStrategy?: {
    readonly minimumHealthCapacity?: number
    readonly maximumOverCapacity?: number
  }
  readonly taskKillGracePeriodSeconds?: number
  readonly healthChecks?: readonly HealthCheck[]
}

interface HealthCheck {
  readonly protocol?: string
  readonly path?: string
  readonly portIndex?: number
  readonly port?: number
  readonly command?: { readonly value?: string }
  readonly intervalSeconds?: number
  readonly timeoutSeconds?: number
  readonly maxConsecutiveFailures?: number
  readonly gracePeriodSeconds?: number
}

interface Container {
  readonly type?: string
  readonly portMappings?: readonly AppPort[]
  readonly docker?: {
    readonly image?: string
    readonly forcePullImage?: boolean
    readonly parameters?: readonly Parameter[]
    /** Older apps have these here. */
    readonly network?: string
    readonly portMappings?: readonly AppPort[]
  }
  readonly volumes?: readonly Volume[]
}

/** A port definition, or a port mapping. */
export interface AppPort {
  /** Of a definition: the service port, and with `requirePorts` also the host port. */
  readonly port?: number
  readonly servicePort?: number
  readonly hostPort?: number
  /** The port on which the program listens in a network of its own. */
  readonly containerPort?: number
  readonly name?: string
  readonly protocol?: string
  readonly labels?: Labels
}

/** An app with its full path. */
export interface FoundApp {
  readonly app: MarathonApp
  /** Of its service, and of those that it waits for. */
  readonly name: string
  readonly after: readonly string[]
  readonly notes: readonly string[]
}

/** The apps of a document: one, a list, an answer of `/v2/apps` or `/v2/apps/ID`, or a group. */
export function appsOf(content: unknown): FoundApp[] {
  const pods: string[] = []
  const apps = appsIn(withoutNulls(content), '/', [], pods)
  const names = new Map<string, string>()
  const taken = new Set<string>()
  for (const { id } of apps) {
    let name = names.get(id) ?? nameOf(id)
    for (let count = 2; !names.has(id) && taken.has(name); count++) name = `${nameOf(id)}-${count}`
    names.set(id, name)
    taken.add(name)
  }
  const ids = [...names.keys()]
  return apps.map((app, index) => {
    const name = names.get(app.id) as string
    const paths = appsAt(app.dependencies ?? [], ids).filter((id) => id !== app.id)
    const notes = [
      ...(name === nameOf(app.id)
        ? []
        : [`is ${app.id}: another app has the name ${nameOf(app.id)}`]),
      ...(index === 0 ? pods : []).map((id) => `the pod ${id} is not converted: use sidecars`),
    ]
    return { app, name, after: paths.map((id) => names.get(id) ?? nameOf(id)), notes }
  })
}

/**
 * Paths are relative to the group that they stand in, and its dependencies apply to all apps
 * below it.
 * @param pods gets the paths of pods
 */
function appsIn(
  content: unknown,
  base: string,
  inherited: readonly string[],
  pods: string[],
): MarathonApp[] {
  if (Array.isArray(content)) return content.flatMap((each) => appsIn(each, base, inherited, pods))
  if (!isTable(content)) return []
  const id = typeof content.id === 'string' ? fullPath(content.id, base) : undefined
  const dependencies = (from: string) => [
    ...[content.dependencies ?? []].flat().map((each) => fullPath(String(each), from)),
    ...inherited,
  ]
  const members = [content.app, content['*'], content.apps, content.groups]
  if (content.pods !== undefined || members.some((each) => each !== undefined)) {
    const group = id ?? base
    pods.push(...appsIn(content.pods, group, [], []).map((pod) => pod.id))
    return appsIn(members, group, dependencies(group), pods)
  }
  return id === undefined ? [] : [{ ...content, id, dependencies: dependencies(base) }]
}
