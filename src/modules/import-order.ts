/** Finds code that runs in another order than its author may expect. Programs may rely on either order, so it only warns. */

import { isBuiltin } from 'node:module'
import { basename, resolve } from 'node:path'
import type { Metafile } from 'esbuild'
import { warnOnce } from '../base/input/warn-once.ts'
import { compiled, sourceLineOf } from './compiled.ts'
import { nearestPackage, packageName, packageOf } from './packages.ts'
import { SHARED } from './shared-packages.ts'
import { childrenOf, isCall, isFunction, type Node, Syntax, textOf } from './syntax.ts'
import { tsconfigOf } from './tsconfig.ts'
import { ANY_TYPESCRIPT, CODE, isFile } from './typescript.ts'

/** In CommonJS, tsc leaves each import where it stands. Here all imports of a file run first. */
export async function warnOfLateImports(files: Iterable<string>): Promise<void> {
  for (const file of [...files].filter(becomesCommonJs)) {
    const { code = '', program } = (await syntaxOf(file)) ?? {}
    const statements = program?.body ?? []
    const first = statements.find(doesSomething)
    const late = statements.find(
      (each) => each.start > (first?.start ?? code.length) && loads(each),
    )
    if (first === undefined || late === undefined) continue
    warnOnce(
      `${file}:${sourceLineOf(code, first.start)}: this statement runs after the import of "${specifierOf(late)}" in line ${sourceLineOf(code, late.start)}, but before it in the CommonJS that tsc writes. If it must run first, move it into a file of its own, and import that first. Otherwise move the imports above it`,
    )
  }
}

function becomesCommonJs(file: string): boolean {
  const module = tsconfigOf(file)?.compilerOptions?.module?.toLowerCase() ?? ''
  if (!ANY_TYPESCRIPT.test(file) || file.endsWith('.mts')) return false
  if (module === 'commonjs' || file.endsWith('.cts')) return true
  return module.startsWith('node') && nearestPackage(file)?.type !== 'module'
}

/** The order makes no difference to the modules of Node and Meseta. */
function loads(statement: Node): boolean {
  const specifier = specifierOf(statement)
  return specifier !== undefined && !isBuiltin(specifier) && !SHARED.test(specifier)
}

function specifierOf(statement: Node): string | undefined {
  return 'source' in statement ? textOf(statement.source) : undefined
}

/** A package outside a bundle that loads before code which the bundle's sources import earlier. */
export interface EarlyPackage {
  readonly specifier: string
  readonly importer: string
  /** The package or file that it overtakes. */
  readonly earlier: string
}

/**
 * An ES module that stays outside loads before all the code of the bundle. CommonJS is required in its place.
 * @param folder the one to which the paths of the metafile are relative
 */
export async function earlyPackages(
  { inputs, outputs }: Metafile,
  folder: string,
  names: readonly string[],
): Promise<EarlyPackage[]> {
  const output = Object.values(outputs).find(({ entryPoint }) => entryPoint !== undefined)
  const hoisted = new Set(
    output?.imports.flatMap(({ path, kind }) =>
      kind === 'import-statement' && names.includes(packageName(path)) ? path : [],
    ),
  )
  if (output?.entryPoint === undefined || hoisted.size === 0) return []
  const found: EarlyPackage[] = []
  const seen = new Set<string>()
  const later = [output.entryPoint]
  let earlier: string | undefined
  const visit = async (input: string): Promise<void> => {
    if (seen.has(input)) return
    seen.add(input)
    const file = resolve(folder, input)
    for (const { path, kind, external } of inputs[input]?.imports ?? []) {
      if (!external && kind !== 'import-statement') later.push(path)
      else if (!external) await visit(path)
      else if (kind === 'import-statement' && hoisted.delete(path) && earlier !== undefined)
        found.push({ specifier: path, importer: file, earlier })
    }
    if (output.inputs[input]?.bytesInOutput) earlier ??= await effectOf(input, file)
  }
  // The list grows meanwhile.
  for (const input of later) await visit(input)
  return found
}

/** The name of an input that may do something when it loads. */
async function effectOf(input: string, file: string): Promise<string | undefined> {
  const [, required] = input.split('required:')
  const owner = packageOf(file)?.folder.split('/node_modules/').at(-1)
  if ((required ?? owner) !== undefined) return required ?? owner
  if (!CODE.test(file) || !isFile(file)) return undefined
  return (await syntaxOf(file))?.program.body.some(doesSomething) ? basename(file) : undefined
}

/** Whoever runs or sends a file that cannot be read reports that. */
function syntaxOf(file: string): Promise<Syntax | undefined> {
  return compiled(file)
    .then((code) => new Syntax(code))
    .catch(() => undefined)
}

/** Whether a statement may change, or depend on, anything outside its file when the file loads. */
function doesSomething(node: Node): boolean {
  if (isFunction(node) || (node.type === 'PropertyDefinition' && !node.static)) return false
  if (node.type === 'VariableDeclarator' && isGenerated(node.id, node.init)) return false
  if (node.type === 'MemberExpression' && node.object.type === 'Identifier')
    if (['process', 'globalThis', 'global'].includes(node.object.name)) return true
  if (node.type === 'UnaryExpression' && node.operator === 'delete') return true
  const effects = ['Assignment', 'Update', 'Await', 'Import', 'TaggedTemplate']
  if (isCall(node) || effects.some((kind) => node.type === `${kind}Expression`)) return true
  return childrenOf(node).some(doesSomething)
}

/** esbuild's helpers, and its form of an enum: `var Size = ((Size) => {})(Size || {})`. */
function isGenerated(name: Node, value: Node | null | undefined): boolean {
  if (name.type !== 'Identifier') return false
  const [argument] = value?.type === 'CallExpression' ? value.arguments : []
  const left = argument?.type === 'LogicalExpression' ? argument.left : undefined
  return name.name.startsWith('__') || (left?.type === 'Identifier' && left.name === name.name)
}
