/**
 * Lists everything that programs and scripts can rely on, one item a line: entry points and their
 * exports, commands and flags, subjects, messages with their fields, and error codes. Read from the
 * sources. `npm run record-release` keeps the list of the last release.
 */
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Command } from 'commander'
import { asyncApiDocument } from '../../docs/generate/asyncapi.ts'
import { errors } from '../../protocol/errors.ts'
import { addOptions } from '../../src/cli/options/command.ts'
import { allCommands, buildProgram } from '../../src/cli/program.ts'
import { builtInModules, loadModule } from '../../src/host/node/modules.ts'
import { section } from '../../src/settings/settings.ts'
import { systemTerminal } from '../../src/terminal/terminal.ts'

const root = resolve(import.meta.dirname, '..', '..')

/** The lines, sorted. */
export async function offered(): Promise<string[]> {
  const codes = Object.keys(errors).map((code) => `error ${code}`)
  const lines = [...entryPoints(), ...(await commands()), ...(await modules()), ...wire(), ...codes]
  return [...new Set(lines)].sort()
}

export function entryPoints(): string[] {
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  return Object.entries<string | { default: string }>(manifest.exports).flatMap(
    ([name, target]) => {
      if (typeof target === 'string') return [`entry ${name}`]
      const source = target.default.replace('./dist/', '').replace(/\.js$/, '.ts')
      const label = name === '.' ? manifest.name : name.slice(2)
      return [`entry ${name}`, ...exportsOf(join(root, source), label)]
    },
  )
}

/** `export <label> <name>` for values and types alike; a namespace's members have its name in the label. */
function exportsOf(file: string, label: string): string[] {
  const text = readFileSync(file, 'utf8')
  const at = (path: string) => join(file, '..', path)
  const lines = (names: Iterable<string>) => [...names].map((name) => `export ${label} ${name}`)
  const declared = text.matchAll(
    /^export (?:declare |abstract |async )*(?:const|function|class|interface|type) (\w+)/gm,
  )
  const listed = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(([, list = '']) =>
    list.split(',').map((each) => each.trim().split(' ').at(-1)!),
  )
  const spaces = [...text.matchAll(/^export \* as (\w+) from '([^']+)'/gm)].flatMap(
    ([, name = '', path = '']) => [...lines([name]), ...exportsOf(at(path), `${label}.${name}`)],
  )
  const all = [...text.matchAll(/^export \* from '(\.[^']+)'/gm)].flatMap(([, path = '']) =>
    exportsOf(at(path), label),
  )
  const main = /^export default /m.test(text) ? ['default'] : []
  const named = [...declared].map(([, name]) => name!)
  return [...lines([...named, ...listed.filter(Boolean), ...main]), ...spaces, ...all]
}

async function commands(): Promise<string[]> {
  const visit = (command: Command, path: string): string[] => [
    ...(path === 'meseta' ? [] : [`command ${path.slice('meseta '.length)}`]),
    ...flags(command).map(({ long }) => `flag ${path} ${long}`),
    ...command.commands.flatMap((each) => visit(each, `${path} ${each.name()}`)),
  ]
  return visit(
    buildProgram({ terminal: systemTerminal(), exit() {} }, await allCommands()),
    'meseta',
  )
}

async function modules(): Promise<string[]> {
  const lists = builtInModules.map(async (name) => {
    const command = new Command()
    const module = await loadModule(name)
    addOptions(command, section(module.name, module.options).settings, '')
    return flags(command).map(({ flags }) => `flag meseta start ${name} ${flags}`)
  })
  return (await Promise.all(lists)).flat()
}

function flags(command: Command) {
  return command.options.filter(({ hidden }) => !hidden)
}

interface Schema {
  readonly $ref?: string
  readonly type?: string
  readonly const?: unknown
  readonly enum?: readonly string[]
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
  readonly additionalProperties?: Schema | boolean
  readonly anyOf?: readonly Schema[]
}

function wire(): string[] {
  const { channels, components } = asyncApiDocument() as unknown as {
    channels: Record<string, { address: string | null; messages?: Record<string, unknown> }>
    components: { messages: Record<string, { payload: Schema }>; schemas: Record<string, Schema> }
  }
  const subjects = Object.entries(channels).flatMap(([name, { address, messages = {} }]) => [
    `subject ${name} ${address}`,
    ...(name === 'replies' ? [] : Object.keys(messages).map((each) => `message ${name} ${each}`)),
  ])
  const payloads = Object.entries(components.messages).map(([name, { payload }]) => [name, payload])
  const documents = [...payloads, ...Object.entries(components.schemas)] as [string, Schema][]
  return [...subjects, ...documents.flatMap(([name, schema]) => fields(name, schema))]
}

/** `field <path>: <type>`; a `?` marks what may be left out, `[]` members of a list, `.*` of a map. */
function fields(path: string, schema: Schema): string[] {
  const { properties = {}, required = [], items, additionalProperties: members } = schema
  const kind =
    schema.$ref?.split('/').at(-1) ??
    (schema.const === undefined ? schema.type : JSON.stringify(schema.const)) ??
    (schema.anyOf ? 'one of several' : schema.enum ? 'enum' : 'any')
  return [
    `field ${path}: ${kind}`,
    ...(schema.enum ?? []).map((name) => `field ${path}: one is ${name}`),
    ...Object.entries(properties).flatMap(([name, each]) =>
      fields(`${path}.${name}${required.includes(name) ? '' : '?'}`, each),
    ),
    ...(items ? fields(`${path}[]`, items) : []),
    ...(typeof members === 'object' ? fields(`${path}.*`, members) : []),
    ...(schema.anyOf ?? []).flatMap((each, index) => fields(`${path}|${index}`, each)),
  ]
}
