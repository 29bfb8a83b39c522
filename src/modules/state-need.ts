/** Recognizes a module that cannot start without a replicated state, so that a command can refuse it at once. */
import { compiled } from './compiled.ts'
import { isCall, keyOf, type Node, Syntax, textOf } from './syntax.ts'

/** The children that keep a state, with the packages that export them. */
const STATE_CHILDREN = new Map([
  ['entities', 'meseta/entities'],
  ['replicatedState', 'meseta/state'],
])

/**
 * Whether the file has the form `export default nodeModule({ children: () => [entities(...)] })`. Any other form
 * gives false, because the options of a module may decide whether it keeps a state.
 */
export async function needsState(file: string): Promise<boolean> {
  let syntax: Syntax
  try {
    syntax = new Syntax(await compiled(file))
  } catch {
    // The survey of the module reports a file that does not compile.
    return false
  }
  const definition = defaultExportOf(syntax)
  if (!isCall(definition) || syntax.nameOf(definition.callee) !== 'nodeModule') return false
  return childrenIn(definition.arguments[0]).some((child) => isStateChild(child, syntax))
}

/** esbuild turns a default export into a variable and `export { name as default }`. */
function defaultExportOf(syntax: Syntax): Node | undefined {
  for (const node of syntax.nodes) {
    if (node.type === 'ExportDefaultDeclaration') return node.declaration as Node
    if (node.type === 'ExportSpecifier' && keyOf(node.exported, false) === 'default')
      return syntax.variableOf(node.local)?.values.at(-1)
  }
  return undefined
}

/** The elements of the list in `{ children: () => [...] }`. */
function childrenIn(options: Node | undefined): Array<Node | null> {
  const last = (options?.type === 'ObjectExpression' ? options.properties : []).findLast(
    (each) => each.type !== 'Property' || keyOf(each.key, each.computed) === 'children',
  )
  if (last?.type !== 'Property' || last.value.type !== 'ArrowFunctionExpression') return []
  return last.value.body.type === 'ArrayExpression' ? last.value.body.elements : []
}

function isStateChild(child: Node | null, syntax: Syntax): boolean {
  if (child?.type !== 'CallExpression') return false
  const variable = syntax.variableOf(child.callee)
  const source = STATE_CHILDREN.get(variable?.imported ?? '')
  return syntax.program.body.some(
    (node) =>
      node.type === 'ImportDeclaration' &&
      textOf(node.source) === source &&
      node.specifiers.some(({ local }) => syntax.variableOf(local) === variable),
  )
}
