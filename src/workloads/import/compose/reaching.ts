/**
 * Collects the ports on which the services of a project reach each other across hosts
 * (undeclared-ports.ts). On one host, a name leads to every port.
 */

import { resolve } from 'node:path'
import { longForm } from '../../task-files.ts'
import { textsAt } from './disk.ts'
import { type Group, membersOf } from './documents.ts'
import type { ImageConfigs } from './images.ts'
import type { Member } from './members.ts'
import { type Port, parsePorts } from './ports.ts'
import type { Project } from './project.ts'
import { nameOf } from './site.ts'
import { buildContext, hasRegistry } from './task.ts'
import {
  dockerfilePorts,
  listeningPorts,
  mentionsOf,
  type Wording,
  wellKnownPorts,
} from './undeclared-ports.ts'

export function declaredPorts({ main, sidecars }: Group): Port[] {
  return [main, ...sidecars].flatMap(({ ports }) => ports)
}

export class PortFinder {
  readonly #configs: ImageConfigs
  readonly #wordings: ReadonlyMap<Member, Wording>

  constructor(members: readonly Member[], project: Project, configs: ImageConfigs) {
    this.#configs = configs
    // A single service has nobody to talk to.
    const all = members.length > 1 ? members : []
    this.#wordings = new Map(all.map((each) => [each, wordingOf(each, project)]))
  }

  /** Undefined if no other service could connect to it. */
  find(group: Group, aliases: readonly string[]): Port[] | undefined {
    const { main, sidecars, kind } = group
    const others = [...this.#wordings].filter(([each]) => !membersOf(group).includes(each))
    if (kind === 'job' || main.net !== 'bridge' || others.length === 0) return undefined
    const names = [nameOf(main.key), ...aliases]
    const isUsed = others.some(
      ([{ dependencies }, wording]) =>
        dependencies.some(({ key }) => key === main.key) || mentionsOf(names, wording).isNamed,
    )
    const known = wellKnownPorts(main.image)
    const isOfficial = known.length > 0 && !hasRegistry(main.image.replace(/^docker:\/\//, ''))
    const needsImage = !isOfficial && (isUsed || declaredPorts(group).length === 0)
    const exposed = Object.keys((needsImage && this.#configs.get(main.key)?.ExposedPorts) || {})
    return [
      ...known,
      ...exposed.flatMap((each) => parsePorts(each) ?? []),
      ...[...this.#wordings.values()].flatMap((wording) => mentionsOf(names, wording).ports),
      ...[main, ...sidecars].flatMap((each) => [
        ...listeningPorts(this.#wordings.get(each)!),
        ...dockerfileOf(each).flatMap(dockerfilePorts),
      ]),
    ]
  }
}

function wordingOf({ value, env, task, health, mounts }: Member, { directory }: Project): Wording {
  const build = value.get('build')
  const context = build?.isTable ? buildContext(build) : undefined
  const files = [...mounts.files.values()]
    .map(longForm)
    .flatMap(({ source, content = '' }) =>
      source === undefined ? content : textsAt(resolve(directory, source)),
    )
  return {
    env,
    command: [task.command, task.args, health?.command]
      .map((each) => [each].flat().join(' '))
      .join('\n'),
    files: [
      ...files,
      ...mounts.livePaths.flatMap(textsAt),
      ...(context === undefined ? [] : textsAt(context)),
    ],
  }
}

function dockerfileOf({ value }: Member): string[] {
  const build = value.get('build')
  const context = build?.isTable ? buildContext(build) : undefined
  if (context === undefined) return []
  return textsAt(resolve(context, build?.get('dockerfile')?.text() ?? 'Dockerfile'))
}
