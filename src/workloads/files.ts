/** Reads files with documents in TOML, YAML or JSON, with the line of each value. */
import { createRequire } from 'node:module'
import { parse as parseToml, TomlError } from 'smol-toml'
import type { Document, Node, Scalar } from 'yaml'
import { err, ok, type Result } from '../../protocol/result.ts'
import { decodeText } from '../base/input/file-text.ts'
import { jsonWithoutComments } from '../base/input/json-text.ts'
import { mapValues } from '../base/map-values.ts'
import { linkAliases, tooManyAliases } from './aliases.ts'
import { type FieldError, pathText } from './fields.ts'
import { DEPTH_MAX, isTooDeep, tooDeep } from './limits.ts'
import { isTable, Literal } from './literal.ts'

/** Loaded on demand: most commands read no documents, and would take twice as long. */
const yaml = () => createRequire(import.meta.url)('yaml') as typeof import('yaml')

export interface DocumentFile {
  /** Tables, lists, text, and a `Literal` for each other value. */
  readonly content: unknown
  /** The line of a place, or of the closest one around it, from 1. */
  lineOf(path: readonly string[]): number
  /** In YAML: the tag of the value at a place, as in `!reset`. */
  tagOf?(path: readonly string[]): string | undefined
}

/**
 * Reads a file. Its extension determines the format, or else its contents.
 * @returns the error is a sentence, which begins with the line if the syntax is wrong
 */
export function readFile(name: string, bytes: Uint8Array): Result<DocumentFile> {
  const text = decodeText(bytes)
  if (!text.ok) return text
  const isToml =
    /\.toml$/i.test(name) || (!/\.(ya?ml|json)$/i.test(name) && looksLikeToml(text.value))
  return isToml ? readToml(text.value) : readYaml(jsonWithoutComments(text.value) ?? text.value)
}

/** The first line with content is a table or an assignment. */
function looksLikeToml(text: string): boolean {
  const first = /^[ \t]*([^#\s].*)/m.exec(text)?.[1] ?? ''
  return /^(?:\[[^\]{]+\]\s*(?:#.*)?$|[\w."-]+\s*=)/.test(first)
}

function syntaxError(line: number, problem: string): Result<never> {
  return err(`line ${line}: ${problem}`)
}

/** In place of messages that speak of the parser's options. */
const yamlProblems: Readonly<Record<string, string>> = {
  MULTIPLE_DOCS: 'a second document begins; give each a file of its own',
  NON_STRING_KEY: 'a key must be text; put values that begin with { or [ in quotes',
}

/** JSON without comments is YAML too. */
function readYaml(text: string): Result<DocumentFile> {
  const deepLine = findDeepNesting(text)
  if (deepLine !== undefined) return syntaxError(deepLine, tooDeep)
  const { isScalar, LineCounter, parseDocument, visit } = yaml()
  const lines = new LineCounter()
  const document = parseDocument(text, {
    lineCounter: lines,
    merge: true,
    prettyErrors: false,
    stringKeys: true,
    // Its own check compares each key with all others.
    uniqueKeys: false,
  })
  const [problem] = document.errors
  if (problem !== undefined) {
    const { line } = lines.linePos(problem.pos[0])
    return syntaxError(line, yamlProblems[problem.code] ?? problem.message)
  }
  const repeated: Scalar[] = []
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>()
      for (const key of items.map((pair) => pair.key).filter(isScalar)) {
        if (seen.has(key.value)) repeated.push(key)
        seen.add(key.value)
      }
    },
    Scalar(_, node) {
      if (typeof node.value !== 'string') node.value = new Literal(node.value, node.source ?? '')
    },
  })
  const [key] = repeated
  if (key !== undefined)
    return syntaxError(lines.linePos(key.range?.[0] ?? 0).line, 'Map keys must be unique')
  const excess = linkAliases(document, yaml())
  if (excess !== undefined)
    return syntaxError(lines.linePos(excess.range?.[0] ?? 0).line, tooManyAliases)
  let content: unknown
  try {
    content = document.toJS({ maxAliasCount: -1 }) ?? {}
  } catch (error) {
    // An alias without an anchor, or a merge of what is not a table.
    return err(`line 1: ${(error as Error).message}`)
  }
  if (isTooDeep(content)) return syntaxError(1, tooDeep)
  const find = (path: readonly string[]) => {
    let place: Place = { offset: document.contents?.range?.[0] ?? 0, node: document.contents }
    for (const step of path) {
      const found = below(document, place.node, step)
      if (found === undefined) return { ...place, node: undefined }
      place = found
    }
    return place
  }
  return ok({
    content,
    lineOf: (path) => lines.linePos(find(path).offset).line,
    tagOf: (path) => (find(path).node as Node | undefined)?.tag,
  })
}

/** The line at which the nesting gets too deep. Building the values would overflow the stack. */
function findDeepNesting(text: string): number | undefined {
  const { Lexer, Parser } = yaml()
  const parser = new Parser()
  for (const lexeme of new Lexer().lex(text)) {
    Array.from(parser.next(lexeme))
    // The stack also has the document, and the value being read.
    if (parser.stack.length > DEPTH_MAX + 2) return text.slice(0, parser.offset).split('\n').length
  }
  return undefined
}

interface Place {
  readonly offset: number
  readonly node: unknown
}

/** Follows aliases and merge keys to where the value is written. */
function below(document: Document, given: unknown, step: string): Place | undefined {
  const { isAlias, isMap, isScalar, isSeq } = yaml()
  const node = isAlias(given) ? given.resolve(document) : given
  if (isSeq(node)) {
    const item = node.items[Number(step)] as Node | undefined
    return item?.range ? { offset: item.range[0], node: item } : undefined
  }
  if (!isMap(node)) return undefined
  const pairOf = (name: string) =>
    node.items.find(({ key }) => isScalar(key) && key.source === name)
  const pair = pairOf(step)
  const range = (pair?.key as Node | undefined)?.range
  if (pair !== undefined && range) return { offset: range[0], node: pair.value }
  const merged = pairOf('<<')?.value
  if (merged === undefined) return undefined
  return (isSeq(merged) ? merged.items : [merged])
    .map((each) => below(document, each, step))
    .find((each) => each !== undefined)
}

function readToml(text: string): Result<DocumentFile> {
  try {
    const values = parseToml(text, { integersAsBigInt: 'asNeeded', maxDepth: DEPTH_MAX })
    if (isTooDeep(values)) return syntaxError(1, tooDeep)
    const content = withSources(values, parseToml(quoted(text)))
    return ok({ content, lineOf: (path) => lineInToml(text, path) })
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    const [problem = ''] = error.message.split('\n')
    if (problem.includes('nested')) return syntaxError(error.line, tooDeep)
    const advice = /invalid (value|date)|numeric|leading zero|underscore|end-of-line/.test(problem)
      ? '; put text in quotes'
      : ''
    return syntaxError(error.line, problem + advice)
  }
}

/** Headers of tables, comments, and the four kinds of strings. */
const TOML_SKIPPED = [
  /^[ \t]*\[.*/,
  /#.*/,
  /"""(?:\\[\s\S]|[^\\])*?"{3,5}/,
  /'''[\s\S]*?'{3,5}/,
  /"(?:\\.|[^"\\])*"/,
  /'[^']*'/,
]
/** A number, boolean or date. A key is followed by `=` or `.` instead. */
const TOML_BARE = /([\w.:+-]+(?: \d\d:[\w.:+-]+)?)(?=[ \t]*(?:[,\]}#]|$))/
const TOML_TOKEN = new RegExp(
  [...TOML_SKIPPED, TOML_BARE].map(({ source }) => source).join('|'),
  'gm',
)

/** Valid TOML with all values in quotes, because the parser does not report how they were typed. */
function quoted(text: string): string {
  return text.replaceAll(TOML_TOKEN, (token, bare) => (bare === undefined ? token : `"${bare}"`))
}

/** @param sources the same document with all values as text */
function withSources(value: unknown, sources: unknown): unknown {
  const below = (each: unknown, key: string | number) =>
    withSources(each, (sources as Record<string, unknown>)[key])
  if (Array.isArray(value)) return value.map(below)
  if (isTable(value)) return mapValues(value, below)
  if (typeof value === 'string') return value
  return new Literal(typeof value === 'bigint' ? Number(value) : value, String(sources))
}

/**
 * The last line that starts a table on the way to the place, or sets its key, because the parser
 * reports no positions.
 */
function lineInToml(text: string, path: readonly string[]): number {
  let table: readonly string[] = []
  let best = { line: 1, depth: 0 }
  for (const [index, line] of text.split('\n').entries()) {
    const [, header, key] = /^\s*(?:\[\[?([^\]]+)\]\]?|([\w."' -]+?)\s*=)/.exec(line) ?? []
    if (header !== undefined) table = keysOf(header)
    const full = header !== undefined ? table : key === undefined ? [] : [...table, ...keysOf(key)]
    const depth = full.every((each, at) => each === path[at]) ? full.length : 0
    if (depth > best.depth) best = { line: index + 1, depth }
  }
  return best.line
}

/** `service."my web".env` */
function keysOf(dotted: string): string[] {
  return [...dotted.matchAll(/"([^"]*)"|'([^']*)'|([\w-]+)/g)].map(
    ([, double, single, bare]) => double ?? single ?? bare ?? '',
  )
}

/** More are of no help, and finding each line takes time. */
const ERRORS_MAX = 100

/** `web.toml:4: service.web.cpus must be ...`, one line for each error. */
export function faultLines(
  name: string,
  file: DocumentFile,
  errors: readonly FieldError[],
): string[] {
  const lines = errors
    .slice(0, ERRORS_MAX)
    .map(({ path, problem }) =>
      `${name}:${file.lineOf(path)}: ${pathText(path)} ${problem}`.replace(':  ', ': '),
    )
  const more = errors.length - lines.length
  return more > 0 ? [...lines, `${name}: and ${more} more`] : lines
}
