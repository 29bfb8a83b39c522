/** Evaluates the texts and paths that are constant in a file. nft does that too, but loses a path inside a template. */
import { dirname, join, normalize, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { attempt } from '../base/attempt.ts'
import { type Call, keyOf, type Node, type Syntax, textOf } from './syntax.ts'

export interface Constant {
  readonly text: string
  /** Whether it begins with the place of the file. It is then a path or a URL. */
  readonly isLocated: boolean
}

/** They count only if an argument is located, so another function of that name does no harm. */
const functions = new Map<string, (...texts: string[]) => string>([
  ['join', join],
  ['resolve', resolve],
  ['normalize', normalize],
  ['dirname', dirname],
  ['String', String],
  ['fileURLToPath', (url) => fileURLToPath(url)],
  ['pathToFileURL', (path) => pathToFileURL(path).href],
  ['URL', (url, base) => new URL(url, base).href],
])

export class Constants {
  readonly #syntax: Syntax
  readonly #meta: ReadonlyMap<string | undefined, string>
  readonly #known = new Map<Node, Constant | undefined>()

  constructor(syntax: Syntax, file: string) {
    this.#syntax = syntax
    this.#meta = new Map(
      Object.entries({ url: pathToFileURL(file).href, filename: file, dirname: dirname(file) }),
    )
  }

  of(node: Node | undefined): Constant | undefined {
    if (node === undefined) return undefined
    if (!this.#known.has(node)) {
      // A variable may be defined by itself.
      this.#known.set(node, undefined)
      this.#known.set(node, this.#evaluate(node))
    }
    return this.#known.get(node)
  }

  /** The absolute path that a located constant means. */
  pathOf(node: Node | undefined): string | undefined {
    const { text = '', isLocated } = this.of(node) ?? {}
    if (!isLocated) return undefined
    return attempt(() => resolve(text.startsWith('/') ? text : fileURLToPath(text)))
  }

  #evaluate(node: Node): Constant | undefined {
    switch (node.type) {
      case 'Literal':
        return plain(textOf(node))
      case 'TemplateLiteral':
        return concatenated(
          node.quasis.flatMap(({ value, tail }, index) => [
            ...(value.cooked === '' ? [] : [plain(value.cooked ?? undefined)]),
            ...(tail ? [] : [this.of(node.expressions[index])]),
          ]),
        )
      case 'BinaryExpression':
        if (node.operator !== '+') return undefined
        return concatenated([this.of(node.left), this.of(node.right)])
      case 'Identifier': {
        const { isDeclared, values = [] } = this.#syntax.variableOf(node) ?? {}
        if (isDeclared) return values.length === 1 ? this.of(values[0]) : undefined
        const isOfCommonJs = isDeclared === false && ['__dirname', '__filename'].includes(node.name)
        return isOfCommonJs ? located(this.#meta.get(node.name.slice(2))) : undefined
      }
      case 'MemberExpression': {
        const key = keyOf(node.property, node.computed)
        if (node.object.type === 'MetaProperty') return located(this.#meta.get(key))
        if (key === 'pathname') return located(this.pathOf(node.object))
        return key === 'href' ? this.of(node.object) : undefined
      }
      case 'CallExpression':
      case 'NewExpression':
        return this.#resultOf(node)
      default:
        return undefined
    }
  }

  #resultOf({ callee, arguments: given }: Call): Constant | undefined {
    const name = this.#syntax.nameOf(callee)
    if (name === 'toString' && callee.type === 'MemberExpression') return this.of(callee.object)
    const run = functions.get(name ?? '')
    if (run === undefined) return undefined
    const values = given.flatMap((each) => this.of(each) ?? [])
    const base = name === 'URL' ? values.at(-1) : values[0]
    if (values.length < given.length || !base?.isLocated) return undefined
    return located(attempt(() => run(...values.map(({ text }) => text))))
  }
}

function plain(text: string | undefined): Constant | undefined {
  return text === undefined ? undefined : { text, isLocated: false }
}

function located(text: string | undefined): Constant | undefined {
  return text === undefined ? undefined : { text, isLocated: true }
}

/** A text with a path in its middle, such as a message, is not followed. */
function concatenated(parts: ReadonlyArray<Constant | undefined>): Constant | undefined {
  if (parts.some((part, index) => part === undefined || (index > 0 && part.isLocated)))
    return undefined
  return { text: parts.map((part) => part?.text).join(''), isLocated: parts[0]?.isLocated === true }
}
