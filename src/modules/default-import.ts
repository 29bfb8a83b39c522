/**
 * The default import of CommonJS that was compiled from a module. For Node it is all of `exports`. For tsc and in a
 * bundle, it is `exports.default`, unless the importer is a module for Node too. Files that load one by one may be
 * written for either rule, so they get a value that serves both. Where no value can, the file's code decides.
 */
import { fileURLToPath } from 'node:url'
import type { MemberExpression } from 'acorn'
import { attempt } from '../base/attempt.ts'
import { isCommonJs } from './commonjs.ts'
import { nearestPackage } from './packages.ts'
import { isCall, isFunction, keyOf, type Node, Syntax, textOf, type Variable } from './syntax.ts'

const QUERY = '?default-import='

/** What a file does with a default import. */
interface Uses {
  readonly specifier: string
  /** The file has only `name.default` of `import * as name`, which is `exports` unless that cannot work. */
  isOfNamespace: boolean
  /** Those that it reads by name. */
  readonly members: string[]
  /** Also with `new`, `extends` or `instanceof`. */
  isCalled: boolean
  /** Whether it does anything else with it, which may read further members. */
  isPassedOn: boolean
}

/** By the importer's path. Undefined if the parser cannot read it, although Node may. */
const usesByFile = new Map<string, readonly Uses[] | undefined>()

/**
 * The URL to load for an import in a TypeScript file, which Node has resolved to `url`.
 * @param code the importer's JavaScript
 */
export function importedUrl(
  url: string,
  specifier: string,
  importer: string,
  code: string,
): string {
  if (!/^file:[^?]*\.c?js$/.test(url) || importer.endsWith('.mts')) return url
  if (nearestPackage(importer)?.type === 'module') return url
  if (!usesByFile.has(importer))
    usesByFile.set(
      importer,
      attempt(() => usesIn(new Syntax(code))),
    )
  const unknown = { ...noUses(specifier), isPassedOn: true }
  const uses = (usesByFile.get(importer) ?? [unknown]).find((each) => each.specifier === specifier)
  if (uses === undefined || !isCommonJs(fileURLToPath(url))) return url
  return `${url}${QUERY}${encodeURIComponent(JSON.stringify(uses))}`
}

/**
 * The code of a URL from `importedUrl`. Its default export depends on what the importer does:
 *
 * - If it reads a member that only `exports` has, and needs nothing of `exports.default`, it gets `exports`.
 * - Otherwise it gets `exports.default`. If it may read the other exports too, that gets them as hidden members. It
 *   stays the same object, because a proxy would break `===` and private fields.
 * - If it needs both, and `exports.default` is frozen, it gets an object that inherits from that.
 */
export function wrapperOf(url: string): string | undefined {
  const [file, query] = url.split(QUERY)
  if (query === undefined) return undefined
  return `import all from ${JSON.stringify(file)}
export * from ${JSON.stringify(file)}
const { specifier, isOfNamespace, members, isCalled, isPassedOn } = ${decodeURIComponent(query)}
const value = all?.__esModule && 'default' in all ? all.default : all
const isCarried = (name) => Object.getOwnPropertyDescriptor(Object(value), name)?.get?.name === 'ofExports'
const isOnlyOfExports = (name) => value !== all && name in all && (!(name in Object(value)) || isCarried(name))
function carrying(target) {
  for (const name of Object.getOwnPropertyNames(all).filter(isOnlyOfExports)) {
    const ofExports = () => all[name]
    const set = function (value) { Reflect.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true }) }
    if (name !== 'then' && name !== '__esModule') Reflect.defineProperty(target, name, { get: ofExports, set, configurable: true })
  }
  return target
}
const standIn = () => Object(value) !== value ? Object(value) : Object.setPrototypeOf(typeof value === 'function' ? Function.prototype.bind.call(value) : {}, Object(value))
const member = members.find(isOnlyOfExports)
if (member && !isOfNamespace) process.stderr.write(\`warning: for tsc and on a cluster, the default import of \${specifier} has no member "\${member}". Write "import * as"\\n\`)
const needsValue = isCalled || members.some((name) => name in Object(value) && !(name in Object(all)))
const canCarry = value !== all && Object.isExtensible(value)
let meant = all
if (isOfNamespace) {
  if (needsValue && value !== all && typeof all !== 'function') meant = canCarry || member ? carrying(canCarry ? value : standIn()) : value
} else if (!member) meant = isPassedOn && canCarry ? carrying(value) : value
else if (needsValue) meant = carrying(canCarry ? value : standIn())
export { meant as default }`
}

function noUses(specifier: string): Uses {
  return { specifier, isOfNamespace: false, members: [], isCalled: false, isPassedOn: false }
}

function usesIn(syntax: Syntax): Uses[] {
  const all = new Map<string, Uses>()
  for (const statement of syntax.program.body) {
    if (statement.type !== 'ImportDeclaration') continue
    const specifier = textOf(statement.source) ?? ''
    for (const { local } of statement.specifiers) {
      const { imported, reads = [] } = syntax.variableOf(local) ?? {}
      const isDefault = imported === 'default'
      const ofNamespace = (imported === '*' ? reads : [])
        .map((each) => syntax.parentOf(each)!)
        .filter((each) => memberOf(each) === 'default')
      if (!isDefault && ofNamespace.length === 0) continue
      const uses = all.get(specifier) ?? { ...noUses(specifier), isOfNamespace: true }
      uses.isOfNamespace &&= !isDefault
      all.set(specifier, uses)
      follow(isDefault ? reads : ofNamespace, syntax, uses)
    }
  }
  return [...all.values()]
}

function memberOf(node: Node): string | undefined {
  return node.type === 'MemberExpression' ? keyOf(node.property, node.computed) : undefined
}

/** As in `name.default ?? name` and `name.__esModule ? name.default : name`, which are right for both rules. */
function isInFallback(member: MemberExpression, syntax: Syntax): boolean {
  const variable = syntax.variableOf(member.object)
  const parent = [...syntax.ancestorsOf(member)].find(({ type }) => type !== 'ChainExpression')
  if (variable === undefined || !['default', '__esModule'].includes(memberOf(member) ?? ''))
    return false
  if (parent?.type === 'LogicalExpression')
    return parent.operator !== '&&' && syntax.variableOf(parent.right) === variable
  if (parent?.type !== 'ConditionalExpression') return false
  const isTested = ['default', '__esModule'].includes(memberOf(parent.test) ?? '')
  return isTested && syntax.variableOf(parent.alternate) === variable
}

/** The last `name` of such a fallback, which only `exports.default` reaches. */
function endsFallback(node: Node, parent: Node, syntax: Syntax): boolean {
  const isLogical = parent.type === 'LogicalExpression' && parent.right === node
  const isConditional = parent.type === 'ConditionalExpression' && parent.alternate === node
  const first = isLogical ? parent.left : isConditional ? parent.consequent : undefined
  const member = first?.type === 'ChainExpression' ? first.expression : first
  return member?.type === 'MemberExpression' && isInFallback(member, syntax)
}

/** Follows the value through the variables and the functions of the file. */
function follow(reads: readonly Node[], syntax: Syntax, uses: Uses): void {
  const variables = new Set<Variable>()
  const bind = (target: Node | undefined): void => {
    const variable = syntax.variableOf(target)
    if (variable !== undefined) variables.add(variable)
    else if (target?.type === 'AssignmentPattern') bind(target.left)
    else if (target?.type !== 'ObjectPattern') uses.isPassedOn = true
    else
      for (const each of target.properties)
        read(each.type === 'Property' ? keyOf(each.key, each.computed) : undefined)
  }
  const read = (member: string | undefined) => {
    if (member === undefined) uses.isPassedOn = true
    else if (!uses.members.includes(member)) uses.members.push(member)
  }
  const use = (node: Node): void => {
    const parent = syntax.parentOf(node)!
    const isTested = parent.type === 'BinaryExpression' && parent.operator === 'in'
    if (isTested || endsFallback(node, parent, syntax)) return
    if (isCalled(node, parent)) uses.isCalled = true
    else if (parent.type === 'MemberExpression' && parent.object === node) {
      if (!isInFallback(parent, syntax)) read(memberOf(parent))
    } else if (parent.type === 'LogicalExpression' || parent.type === 'ConditionalExpression')
      use(parent)
    else if (parent.type === 'VariableDeclarator') bind(parent.id)
    else if (parent.type === 'AssignmentExpression') bind(parent.left)
    else if (isCall(parent)) {
      const [callee = parent.callee] = syntax.variableOf(parent.callee)?.values ?? []
      const index = (parent.arguments as Node[]).indexOf(node)
      bind(isFunction(callee) ? callee.params[index] : undefined)
    } else uses.isPassedOn = true
  }
  reads.forEach(use)
  // The set grows meanwhile.
  for (const variable of variables) variable.reads.forEach(use)
}

function isCalled(node: Node, parent: Node): boolean {
  if (isCall(parent)) return parent.callee === node
  if (parent.type === 'TaggedTemplateExpression') return parent.tag === node
  if (parent.type === 'BinaryExpression')
    return parent.operator === 'instanceof' && parent.right === node
  return 'superClass' in parent && parent.superClass === node
}
