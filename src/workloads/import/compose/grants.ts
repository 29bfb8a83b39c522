/** The configs and secrets of a service of Compose. */
import { existsSync } from 'node:fs'
import { posix } from 'node:path'
import { bytesOf, pathOf, shownPath } from './disk.ts'
import { definedName, definitionOf, isExternal } from './mount-list.ts'
import type { Project } from './project.ts'
import type { Value } from './value.ts'

/** A secret whose value the project has. */
export interface SecretSource {
  readonly at: Value
  readonly name: string
  readonly bytes: Uint8Array
}

/** With the place that names its file, or else with its content. */
export function configOf(entry: Value, project: Project) {
  const { definition, target } = granted('configs', entry, '/', project)
  const file = definition.get('file')
  const content = definition.get('content')
  definition.get('name')
  const mode = entry.isTable ? entry.get('mode') : undefined
  if (mode !== undefined)
    project.findings.warn(mode.at, 'is not converted: a script needs a file with "chmod +x"')
  if (isExternal(definition))
    throw definition.error('is external, which only Docker has: give it a file')
  if (file === undefined)
    return { target, content: content?.text() ?? variableOf(definition, project) }
  if (existsSync(pathOf(file))) return { target, file }
  throw file.error(`names ${shownPath(pathOf(file))}, which does not exist`)
}

export function secretOf(entry: Value, project: Project) {
  const { key, definition, target } = granted('secrets', entry, '/run/secrets', project)
  const name = definedName(key, definition)
  if (isExternal(definition)) return { target, name }
  const file = definition.get('file')
  const bytes = file ? bytesOf(pathOf(file), file.at) : Buffer.from(variableOf(definition, project))
  const source: SecretSource = { at: definition, name, bytes }
  return { target, name, source }
}

function granted(section: string, entry: Value, folder: string, project: Project) {
  const key = (entry.isTable ? entry.get('source') : entry)?.text() ?? ''
  const target = (entry.isTable ? entry.get('target')?.text() : undefined) ?? key
  const definition = definitionOf(section, key, entry, project)
  return { key, definition, target: posix.resolve(folder, target) }
}

function variableOf(definition: Value, { environment }: Project): string {
  const variable = definition.get('environment')
  if (variable === undefined) throw definition.error('needs a file, or a variable in environment')
  const value = environment.get(variable.text())
  if (value === undefined) throw variable.error(`names ${variable.text()}, which is not set`)
  return value
}
