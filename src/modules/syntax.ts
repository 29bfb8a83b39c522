/** The one parser for a user's code and packages. It is the one that `@vercel/nft` has, so both read the same language. */
import { createRequire } from 'node:module'
import type { AttachedScope } from '@rollup/pluginutils'
import type { AnyNode, CallExpression, Identifier, NewExpression, Parser, Program } from 'acorn'
import { installedFile } from '../installed.ts'

export type Node = AnyNode
export type Call = CallExpression | NewExpression

/** All that one name means in one scope. */
export interface Variable {
  isDeclared: boolean
  /** The name of the export or member that it stands for, in an import or a destructuring. */
  imported?: string
  /** What is assigned to it. */
  readonly values: Node[]
  readonly reads: Identifier[]
}

/** Most commands parse nothing, so they do not pay for loading these. */
function load<T>(name: string): T {
  return createRequire(installedFile('src/modules/shared-packages'))(name)
}

let parser: typeof Parser | undefined

function parse(code: string): Program {
  type Plugins = { importAttributesOrAssertions: (base: typeof Parser) => typeof Parser }
  parser ??= load<typeof import('acorn')>('acorn').Parser.extend(
    load<Plugins>('acorn-import-attributes').importAttributesOrAssertions,
  )
  const options = { ecmaVersion: 'latest', allowReturnOutsideFunction: true } as const
  try {
    return parser.parse(code, { ...options, sourceType: 'module' })
  } catch (error) {
    try {
      return parser.parse(code, options)
    } catch {
      throw error
    }
  }
}

export class Syntax {
  readonly code: string
  readonly program: Program
  /** Each comes before its children. */
  readonly nodes: Node[] = []
  readonly #parents = new Map<Node, Node>()
  readonly #variables = new Map<Node, Variable>()

  /** @throws SyntaxError */
  constructor(code: string) {
    this.code = code
    this.program = parse(code)
    const { attachScopes } = load<typeof import('@rollup/pluginutils')>('@rollup/pluginutils')
    const top = attachScopes(this.program, 'scope')
    const byScope = new Map<AttachedScope, Map<string, Variable>>()
    const pending: Array<readonly [Node, AttachedScope]> = [[this.program, top]]
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const [node, outer] = next
      this.nodes.push(node)
      if (node.type === 'Identifier') this.#enter(node, outer, byScope)
      const scope = (node as { scope?: AttachedScope }).scope ?? outer
      for (const child of childrenOf(node).reverse()) {
        this.#parents.set(child, node)
        pending.push([child, scope])
      }
    }
  }

  parentOf(node: Node): Node | undefined {
    return this.#parents.get(node)
  }

  /** From its parent up to the program. */
  *ancestorsOf(node: Node): Generator<Node> {
    for (let each = this.parentOf(node); each !== undefined; each = this.parentOf(each)) yield each
  }

  /** Undefined for all but identifiers, and for the names of members. */
  variableOf(node: Node | undefined): Variable | undefined {
    return node && this.#variables.get(node)
  }

  /** Whether it is the variable with this name that Node provides. */
  isGlobal(node: Node, name: string): boolean {
    const isNamed = node.type === 'Identifier' && node.name === name
    return isNamed && this.variableOf(node)?.isDeclared === false
  }

  /** The name of a function, whether it is a member, a variable, or imported under another name. */
  nameOf(callee: Node): string | undefined {
    if (callee.type === 'MemberExpression') return keyOf(callee.property, callee.computed)
    // tsc and bundlers write `(0, path.join)(a, b)`.
    if (callee.type === 'SequenceExpression') return this.nameOf(callee.expressions.at(-1)!)
    if (callee.type !== 'Identifier') return undefined
    const imported = this.variableOf(callee)?.imported
    return imported === undefined || imported === 'default' ? callee.name : imported
  }

  #enter(node: Identifier, inner: AttachedScope, all: Map<AttachedScope, Map<string, Variable>>) {
    const parent = this.parentOf(node)!
    if (isLabel(node, parent)) return
    let scope = inner
    while (scope.parent && !Object.hasOwn(scope.declarations, node.name)) scope = scope.parent
    const variables = all.get(scope) ?? new Map<string, Variable>()
    const isDeclared = Object.hasOwn(scope.declarations, node.name)
    const variable = variables.get(node.name) ?? { isDeclared, values: [], reads: [] }
    all.set(scope, variables.set(node.name, variable))
    this.#variables.set(node, variable)
    if (parent.type.startsWith('Import') && parent.type.endsWith('Specifier')) {
      variable.isDeclared = true
      variable.imported = importedBy(parent)
    } else if (parent.type === 'Property' && this.parentOf(parent)?.type === 'ObjectPattern') {
      if (parent.value === node) variable.imported = keyOf(parent.key, parent.computed) ?? ''
      else variable.reads.push(node)
    } else if (parent.type === 'VariableDeclarator' && parent.id === node) {
      if (parent.init) variable.values.push(parent.init)
    } else if (parent.type === 'AssignmentExpression' && parent.left === node)
      variable.values.push(parent.operator === '+=' ? parent : parent.right)
    else if (parent.type === 'FunctionDeclaration' && parent.id === node)
      variable.values.push(parent)
    else if (!(isFunction(parent) && parent.params.includes(node))) variable.reads.push(node)
  }
}

export function childrenOf(node: Node): Node[] {
  const children = Object.values(node)
    .flat()
    .filter((value) => typeof value?.type === 'string')
  // In `{ a }` and `import { a }`, one node may stand in two places.
  return [...new Set<Node>(children)]
}

/** Whether an identifier is only the name of a member or of an export. */
function isLabel(node: Identifier, parent: Node): boolean {
  if (parent.type === 'MemberExpression') return parent.property === node && !parent.computed
  if (parent.type === 'ImportSpecifier') return parent.local !== node
  if (parent.type === 'ExportSpecifier') return parent.local !== node
  if ('key' in parent) return parent.value !== node && !('computed' in parent && parent.computed)
  return parent.type === 'MetaProperty' || ('label' in parent && parent.label === node)
}

function importedBy(specifier: Node): string {
  if (specifier.type === 'ImportSpecifier') return keyOf(specifier.imported, false) ?? ''
  return specifier.type === 'ImportDefaultSpecifier' ? 'default' : '*'
}

/** The name in `a.name`, `a['name']` or `{ name: a }`. */
export function keyOf(key: Node, isComputed: boolean): string | undefined {
  return key.type === 'Identifier' && !isComputed ? key.name : textOf(key)
}

/** The value of a string, or of a template without expressions. */
export function textOf(node: Node | null | undefined): string | undefined {
  if (node?.type === 'Literal') return typeof node.value === 'string' ? node.value : undefined
  const isPlain = node?.type === 'TemplateLiteral' && node.expressions.length === 0
  return isPlain ? (node.quasis[0]?.value.cooked ?? undefined) : undefined
}

export function isCall(node: Node | undefined): node is Call {
  return node?.type === 'CallExpression' || node?.type === 'NewExpression'
}

export function isFunction(node: Node): node is Extract<Node, { params: unknown }> {
  return 'params' in node
}
