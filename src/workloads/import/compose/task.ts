/** What a service of Compose runs: its image, command, variables and health check. */

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { shellWord } from '../../../base/input/shell.ts'
import { template } from '../../task-spec.ts'
import { pathOf, readEnvFile, shownPath } from './disk.ts'
import type { Project } from './project.ts'
import type { Findings, Value } from './value.ts'

/** Fields of one of our documents. */
export type Fields = Readonly<Record<string, unknown>>

/** A variable that is not set leaves an empty text, which counts as no value. */
function filled(service: Value, key: string): Value | undefined {
  const value = service.get(key)
  return value?.content === '' ? undefined : value
}

/**
 * @param images the registry or the directory that has the built images
 */
export function imageOf(name: string, service: Value, project: Project, images?: string): string {
  const image = filled(service, 'image')
  const build = service.get('build')
  const platform = filled(service, 'platform')
  if (platform !== undefined && !/^linux\b/.test(platform.text()))
    project.findings.refuse(platform.at, 'is not Linux, and agents run only programs for Linux')
  else if (platform !== undefined && !/^linux(?:\/amd64)?$/.test(platform.text()))
    project.findings.warn(
      platform.at,
      'is not converted: each agent takes the image for its processor',
    )
  if (image === undefined && build === undefined) throw service.error('needs an image or a build')
  const tag = image?.text() ?? `${project.name}-${name}`.toLowerCase()
  const source = build === undefined ? tag : builtImage(tag, images)
  if (build !== undefined)
    project.findings.warn(build.at, `is not run: ${buildAdvice(build, tag, source)}`)
  if (image !== undefined && /^[.~]/.test(source)) return pathOf(image)
  const isComplete = /^\/|^\w+:\/\/|\.tar$/.test(source)
  return (image ?? service).as(template.image, isComplete ? source : `docker://${source}`) as string
}

/** Whether the name of an image begins with the host of a registry. */
export function hasRegistry(tag: string): boolean {
  return /^(?:[^/]*[.:][^/]*|localhost)\//.test(tag)
}

function builtImage(tag: string, images: string | undefined): string {
  if (images === undefined || hasRegistry(tag) || tag.startsWith('/')) return tag
  if (/^[./]/.test(images)) return resolve(images, `${tag.replaceAll(/[/:]/g, '-')}.tar`)
  return `${images.replace(/^docker:\/\/|\/$/g, '')}/${tag}`
}

function buildAdvice(build: Value, tag: string, source: string): string {
  const {
    context,
    dockerfile,
    target,
    args = {},
    ...rest
  } = build.plain() as Record<string, unknown>
  const folder = buildContext(build)
  const pairs = Array.isArray(args)
    ? args
    : Object.entries(args ?? {}).map((pair) => pair.filter((each) => each !== null).join('='))
  const options = [
    ...(dockerfile ? ['-f', shownPath(resolve(folder ?? '.', String(dockerfile)))] : []),
    ...(target ? ['--target', String(target)] : []),
    // Their values may be passwords.
    ...pairs.flatMap((pair) => ['--build-arg', String(pair).replace(/=.*/s, '=...')]),
    folder === undefined ? String(context) : shownPath(folder),
  ].map(shellWord)
  const more = Object.keys(rest).length > 0 ? `, also with its ${Object.keys(rest).join(', ')}` : ''
  const command = (name: string) => `docker build -t ${name} ${options.join(' ')}${more}`
  if (source.startsWith('/'))
    return `build the image (${command(tag)}), and put it on each agent (docker save -o ${source} ${tag})`
  if (source.includes('/')) return `build the image ${source} (${command(source)}), and push it`
  return `build the image ${tag} (${command(`REGISTRY/${tag}`)}), push it, and add --images REGISTRY`
}

/** Undefined if it is an address. */
export function buildContext(build: Value): string | undefined {
  const context = build.get('context')
  if (context === undefined) return build.at.directory
  return /^\w+:\/\/|^git@/.test(context.text()) ? undefined : pathOf(context)
}

export function processOf(service: Value, findings: Findings): Fields {
  const [entrypoint, command] = ['entrypoint', 'command'].map((key) => {
    const given = service.get(key)
    return given && wordsOf(given, findings)
  })
  // An entrypoint drops the image's CMD too.
  const whole = entrypoint && [...entrypoint, ...(command ?? [])]
  if (whole?.length === 0)
    throw service.error('has an empty entrypoint, and no command: name the program in command')
  const added = service.get('cap_add')
  return {
    ...(whole === undefined ? { args: command } : { command: whole }),
    workdir: filled(service, 'working_dir')?.as(template.workdir) ?? 'image',
    image_user: true,
    user: service.get('user')?.text() || undefined,
    stop_signal: filled(service, 'stop_signal')?.as(template.stop_signal) ?? 'image',
    cap_add: added?.as(template.cap_add, added.plain()),
    port_variables: false,
  }
}

const WORD = /(?:[^\s'"\\]|\\.|'[^']*'|"(?:\\.|[^"\\])*")+/gs
const QUOTING = /\\(.)|'([^']*)'|"((?:\\.|[^"\\])*)"/gs

/** Compose splits a text at spaces and removes its quotes, but runs no shell: it stops at a shell's operator. */
export function wordsOf(given: Value, findings?: Findings): string[] {
  if (given.isList) return given.items().map((each) => (each.content === null ? '' : each.text()))
  const text = given.text()
  if (text.replaceAll(WORD, '').trim() !== '') throw given.error('has a quote that is not closed')
  const unescaped = (quoted: string) => quoted.replaceAll(/\\(.)/gs, '$1')
  const words = (text.match(WORD) ?? []).flatMap((word) => word.split(/(?<!\\)(?=;$)/))
  const end = words.findIndex((word) => /^(?:[;&|<]|\d*>)/.test(word))
  if (end !== -1)
    findings?.warn(
      given.at,
      `ends at ${words[end]}, as in Compose: to run a shell, use sh -c "..."`,
    )
  return words
    .slice(0, end === -1 ? undefined : end)
    .map((word) =>
      word.replaceAll(
        QUOTING,
        (_, escaped, single, double) => escaped ?? single ?? unescaped(double),
      ),
    )
}

export function environmentOf(service: Value, project: Project): Record<string, string> {
  const values = new Map<string, string>()
  const variablesOf = ({ at }: Value) => at.environment ?? project.environment
  for (const entry of service.get('env_file')?.items() ?? []) {
    const part = (key: string) => (entry.isTable ? entry.get(key) : undefined)
    const path = pathOf(part('path') ?? entry)
    const isRaw = part('format')?.text() === 'raw'
    if (part('required')?.flag() === false && !existsSync(path)) continue
    const read = readEnvFile(path, entry.at, project.findings, {
      isRaw,
      lookup: (name, earlier) =>
        variablesOf(entry).get(name) ?? earlier.get(name) ?? values.get(name),
    })
    for (const [name, value] of read) values.set(name, value)
  }
  for (const [name, given] of service.get('environment')?.entries() ?? []) {
    const value = given.content === null ? variablesOf(given).get(name) : given.text()
    if (value === undefined) values.delete(name)
    else values.set(name, value)
  }
  return Object.fromEntries(values)
}
