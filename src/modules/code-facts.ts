/** What one walk of a file's syntax finds out about the files and modules that it uses. It does not look at the disk. */
import { dirname, resolve } from 'node:path'
import { Constants } from './constants.ts'
import { type Call, isCall, isFunction, type Node, type Syntax, textOf } from './syntax.ts'

/** `optional`: the code may run without it, as if it catches the failure. `deferred`: it is in a function. `always`: it runs with the file. */
export type Timing = 'always' | 'deferred' | 'optional'

export interface CodeFacts {
  /** Constant paths from the place of the file. `text`: it is only a part of a longer text. */
  readonly paths: Array<{ path: string; use: 'open' | 'load' | 'resolve' | 'text'; timing: Timing }>
  /** Constant specifiers that the bundler does not see: for a function from `createRequire`, or in a variable. */
  readonly requires: Array<{ specifier: string; timing: Timing }>
  /** Texts that may be the relative path of a file or folder. */
  readonly names: Set<string>
  /** Paths that it reads in the working directory. */
  readonly inWorkingDirectory: Set<string>
  /** The names of the functions and classes that it calls. */
  readonly called: Set<string>
  /** How it loads modules by a name that is not constant. See `Walk.#load`. */
  readonly computed: Set<'variable' | 'other'>
  /** What it does with its own place. */
  readonly place: Set<'read' | 'left upward' | 'joined to a variable' | 'started as a worker'>
  resolvesRelativePath: boolean
}

const FILE_NAME = /^(?:\.?\/)?[\w-][\w./-]{0,100}\.\w{1,8}$/
const HOLDERS = new Set(
  'ExportSpecifier ExportDefaultDeclaration Property PropertyDefinition ReturnStatement'.split(' '),
)
const READERS = new Set(
  'readFile readFileSync readdir readdirSync createReadStream renderFile static'.split(' '),
)

export function noFacts(): CodeFacts {
  return {
    paths: [],
    requires: [],
    names: new Set(),
    inWorkingDirectory: new Set(),
    called: new Set(),
    computed: new Set(),
    place: new Set(),
    resolvesRelativePath: false,
  }
}

export function factsOf(syntax: Syntax, file: string): CodeFacts {
  const walk = new Walk(syntax, file)
  for (const node of syntax.nodes) walk.visit(node)
  return walk.facts
}

class Walk {
  readonly facts = noFacts()
  readonly #syntax: Syntax
  readonly #file: string
  readonly #constants: Constants
  /** The arguments of loads, which come before them in the walk. */
  readonly #specifiers = new Set<Node>()

  constructor(syntax: Syntax, file: string) {
    this.#syntax = syntax
    this.#file = file
    this.#constants = new Constants(syntax, file)
  }

  visit(node: Node): void {
    if (node.type === 'ImportExpression') this.#load(node.source, 'import')
    else if ('source' in node && node.source) this.#specifiers.add(node.source)
    else if (isCall(node)) this.#call(node)
    else if (node.type === 'MetaProperty' && node.meta.name === 'import')
      this.facts.place.add('read')
    else if (node.type === 'TemplateElement') this.#text(node.value.cooked ?? '')
    else if (node.type === 'Literal' && !this.#specifiers.has(node)) this.#text(textOf(node) ?? '')
    if (this.#isPassedOn(node) && this.#creationOf(node)) this.facts.computed.add('other')
    this.#path(node)
  }

  #text(text: string): void {
    if (FILE_NAME.test(text)) this.facts.names.add(text)
    if (text.split('/').includes('..')) this.facts.place.add('left upward')
  }

  #path(node: Node): void {
    const path = this.#constants.pathOf(node)
    const parent = this.#syntax.parentOf(node)
    if (path === undefined || parent === undefined) return
    this.facts.place.add('read')
    const isDeclared = parent.type === 'VariableDeclarator'
    // The longest constant counts, and a variable counts where it is used.
    if (isDeclared ? !this.#isExported(parent) : this.#constants.of(parent) !== undefined) return
    const isInText = parent.type === 'TemplateLiteral' || parent.type === 'BinaryExpression'
    if (path === dirname(this.#file) && (isInText || this.#isFollowedByVariable(node, parent)))
      this.facts.place.add('joined to a variable')
    const use = this.#specifiers.has(node) ? 'load' : isInText ? 'text' : 'open'
    this.facts.paths.push({ path, use, timing: this.#timingOf(node) })
  }

  #isFollowedByVariable(node: Node, parent: Node): boolean {
    const next = isCall(parent) && parent.arguments[0] === node ? parent.arguments[1] : undefined
    return next !== undefined && this.#constants.of(next) === undefined
  }

  #call(call: Call): void {
    const { callee } = call
    const [first, second] = call.arguments
    const name = this.#syntax.nameOf(callee) ?? ''
    this.facts.called.add(name)
    if (first === undefined) return
    const isResolve = name === 'resolve' && callee.type === 'MemberExpression'
    const loader = isResolve ? callee.object : callee
    const creation = this.#creationOf(loader)
    if (creation !== undefined) this.#load(first, 'created', creation)
    else if (this.#syntax.isGlobal(loader, 'require')) {
      if (isResolve) this.#resolve(first)
      else this.#load(first, 'require')
    }
    if (name === 'Worker' && this.#beginsWithOwnFile(first))
      this.facts.place.add('started as a worker')
    const isAfterCwd = isCall(first) && this.#syntax.nameOf(first.callee) === 'cwd'
    const read = isAfterCwd ? textOf(second) : READERS.has(name) ? textOf(first) : undefined
    if (read && !read.startsWith('/')) this.facts.inWorkingDirectory.add(read)
    const joined = name === 'join' || name === 'resolve' ? textOf(second) : undefined
    if (joined && !isCall(first) && !'./'.includes(joined[0]!)) this.facts.names.add(joined)
  }

  /**
   * A computed name is a `variable` if it is for Node's own `require` or `import`, and does not begin with a text.
   * Only that decides whether a package gets its drivers.
   */
  #load(specifier: Node, how: 'import' | 'require' | 'created', creation?: Call): void {
    this.#specifiers.add(specifier)
    const { code } = this.#syntax
    const branches = branchesOf(specifier)
    const beginsWithText = (node: Node) => `'"\``.includes(code[node.start]!)
    const isVariable = !(how === 'import' ? branches : [specifier]).every(beginsWithText)
    if (isVariable && how !== 'created') this.facts.computed.add('variable')
    for (const branch of branches) {
      const constant = this.#constants.of(branch)
      // The bundler and nft follow a pattern of relative paths.
      const isPattern =
        how !== 'created' && beginsWithText(branch) && code[branch.start + 1] === '.'
      if (constant === undefined && !isPattern) this.facts.computed.add('other')
      if (constant?.isLocated) this.#specifiers.add(branch)
      else if (constant !== undefined && creation !== undefined) {
        // One that starts its search elsewhere may find the agent's packages.
        const startsHere = this.#startsHere(creation)
        const timing = startsHere ? this.#timingOf(branch) : 'optional'
        if (!startsHere && constant.text.startsWith('.')) this.facts.computed.add('other')
        else this.facts.requires.push({ specifier: constant.text, timing })
      } else if (constant !== undefined && !beginsWithText(branch)) {
        if (constant.text.startsWith('.')) this.#relative(branch, constant.text, 'load')
        else this.facts.requires.push({ specifier: constant.text, timing: 'optional' })
      }
    }
  }

  /** The file must be on the disk, even if a bundle has its code. */
  #resolve(specifier: Node): void {
    const text = textOf(specifier)
    if (!text?.startsWith('.')) return
    this.facts.resolvesRelativePath = true
    this.#relative(specifier, text, 'resolve')
  }

  #relative(node: Node, text: string, use: 'load' | 'resolve'): void {
    const path = resolve(dirname(this.#file), text)
    this.facts.paths.push({ path, use, timing: this.#timingOf(node) })
  }

  /** The call of `createRequire` whose result it is. */
  #creationOf(node: Node): Call | undefined {
    const values = [node, ...(this.#syntax.variableOf(node)?.values ?? [])]
    return values
      .flatMap(branchesOf)
      .filter(isCall)
      .find(({ callee }) => this.#syntax.nameOf(callee) === 'createRequire')
  }

  #startsHere({ arguments: [base] }: Call): boolean {
    const paths = (base ? branchesOf(base) : []).map((each) => this.#constants.pathOf(each))
    const folder = dirname(this.#file)
    return paths.some((path) => path !== undefined && [path, dirname(path)].includes(folder))
  }

  /** Whether other code gets the value, where the walk cannot follow it. */
  #isPassedOn(node: Node): boolean {
    const parent = this.#syntax.parentOf(node)
    if (parent?.type === 'VariableDeclarator')
      return parent.id.type !== 'Identifier' || this.#isExported(parent)
    if (parent?.type === 'AssignmentExpression') return parent.left.type !== 'Identifier'
    if (parent?.type === 'ArrowFunctionExpression') return parent.body === node
    if (isCall(parent)) return parent.callee !== node
    return HOLDERS.has(parent?.type ?? '')
  }

  #isExported(declarator: Node): boolean {
    const declaration = this.#syntax.parentOf(declarator)
    return this.#syntax.parentOf(declaration!)?.type === 'ExportNamedDeclaration'
  }

  /** Also in `__filename.replace('.ts', '.js')`. */
  #beginsWithOwnFile(node: Node | undefined): boolean {
    if (node === undefined) return false
    if (this.#constants.of(node) !== undefined) return this.#constants.pathOf(node) === this.#file
    if (node.type === 'BinaryExpression') return this.#beginsWithOwnFile(node.left)
    if (node.type === 'MemberExpression') return this.#beginsWithOwnFile(node.object)
    if (!isCall(node)) return false
    const isConversion = ['URL', 'fileURLToPath'].includes(this.#syntax.nameOf(node.callee) ?? '')
    return this.#beginsWithOwnFile(isConversion ? node.arguments[0] : node.callee)
  }

  #timingOf(node: Node): Timing {
    for (const outer of this.#syntax.ancestorsOf(node)) {
      if (isFunction(outer)) return 'deferred'
      if (outer.type !== 'TryStatement' || node.start > outer.block.end) continue
      if (outer.handler?.body.body.every(({ type }) => type !== 'ThrowStatement')) return 'optional'
    }
    return 'always'
  }
}

function branchesOf(node: Node): Node[] {
  if (node.type === 'LogicalExpression') return [node.left, node.right].flatMap(branchesOf)
  if (node.type !== 'ConditionalExpression') return [node]
  return [node.consequent, node.alternate].flatMap(branchesOf)
}
