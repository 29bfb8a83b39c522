/** Collects the ports on which the services of a project reach each other (undeclared-ports.ts). */
import { resolve } from 'node:path'
import { textsAt } from './disk.ts'
import { type Group, membersOf } from './documents.ts'
import { type Member, nameOf } from './members.ts'
import type { Port } from './ports.ts'
import type { Project } from './project.ts'
import { buildContext, hasRegistry } from './task.ts'
import {
  dockerfilePorts,
  listeningPorts,
  mentionsOf,
  type Wording,
  wellKnownPorts,
} from './undeclared-ports.ts'

/** The ports in the EXPOSE of an image; undefined if it cannot be read. */
export type ExposedPorts = (image: string) => Promise<readonly Port[] | undefined>

export class PortFinder {
  readonly #project: Project
  readonly #exposedBy: ExposedPorts
  readonly #wordings: ReadonlyMap<Member, Wording>

  constructor(members: readonly Member[], project: Project, exposedBy: ExposedPorts) {
    this.#project = project
    this.#exposedBy = exposedBy
    // A single service has nobody to talk to.
    const all = members.length > 1 ? members : []
    this.#wordings = new Map(all.map((each) => [each, wordingOf(each, project)]))
  }

  async portsOf(group: Group, aliases: readonly string[]): Promise<Port[]> {
    const { main, sidecars, kind } = group
    const declared = [main, ...sidecars].flatMap(({ ports }) => ports)
    const others = [...this.#wordings].filter(([each]) => !membersOf(group).includes(each))
    if (kind === 'job' || main.net !== 'bridge' || others.length === 0) return declared
    const names = [nameOf(main.key), ...aliases]
    const mentions = [...this.#wordings.values()].map((wording) => mentionsOf(names, wording))
    const isUsed = others.some(
      ([{ dependencies }, wording]) =>
        dependencies.some(({ key }) => key === main.key) || mentionsOf(names, wording).isNamed,
    )
    const known = wellKnownPorts(main.image)
    const isOfficial = known.length > 0 && !hasRegistry(main.image.replace(/^docker:\/\//, ''))
    const isUnpublished = main.value.has('build') && /^docker:\/\/[^/]+$/.test(main.image)
    const needsImage = !isOfficial && !isUnpublished && (isUsed || declared.length === 0)
    const exposed = needsImage ? await this.#exposedBy(main.image) : []
    const ports = [
      ...declared,
      ...known,
      ...(exposed ?? []),
      ...mentions.flatMap((each) => each.ports),
      ...[main, ...sidecars].flatMap((each) => [
        ...listeningPorts(this.#wordings.get(each)!),
        ...dockerfileOf(each).flatMap(dockerfilePorts),
      ]),
    ]
    if (ports.length === 0 && isUsed) {
      const isRead = needsImage && exposed !== undefined
      const why = isRead ? 'its image exposes none' : 'its image cannot be read here'
      this.#project.findings.warn(
        main.value.at,
        `declares no port, and ${why}: if other services connect to it, list the port in expose`,
      )
    }
    return ports
  }
}

function wordingOf({ value, env, task, health, mounts }: Member, { directory }: Project): Wording {
  const build = value.get('build')
  const context = build?.isTable ? buildContext(build) : undefined
  const files = [...mounts.files.values()].flatMap((file) =>
    typeof file === 'string' ? textsAt(resolve(directory, file)) : file.content,
  )
  return {
    env,
    command: [task.command, task.args, health?.command]
      .map((each) => [each].flat().join(' '))
      .join('\n'),
    files: [...files, ...(context === undefined ? [] : textsAt(context))],
  }
}

function dockerfileOf({ value }: Member): string[] {
  const build = value.get('build')
  const context = build?.isTable ? buildContext(build) : undefined
  if (context === undefined) return []
  return textsAt(resolve(context, build?.get('dockerfile')?.text() ?? 'Dockerfile'))
}
