/** Finds what is wrong with a value. Of a union, TypeBox reports the first branch, which is rarely the one that was meant. */
import type { TSchema } from 'typebox'
import { Errors, Pointer } from 'typebox/value'

/** TypeBox's description of one error. */
export interface Problem {
  readonly keyword: string
  /** JSON pointers (RFC 6901). */
  readonly instancePath: string
  readonly schemaPath: string
  readonly params: object
  readonly message: string
}

interface Branch {
  readonly type?: string
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly properties?: Readonly<Record<string, Branch>>
}

/** The steps in a schema that are also steps in its value. */
const STEP = /\/(?:(?:patternP|p)roperties\/[^/]*|items(?:\/\d+)?|additionalProperties)/g

export function firstProblem(schema: TSchema, value: unknown): Problem | undefined {
  const [first]: Problem[] = Errors(schema, value)
  const [, toUnion] = /^#(.*?)\/anyOf\/\d/.exec(first?.schemaPath ?? '') ?? []
  if (first === undefined || toUnion === undefined) return first
  const branches = Pointer.Get(schema, `${toUnion}/anyOf`) as readonly Branch[] | undefined
  // A branch with a reference cannot be checked apart from the whole.
  if (branches === undefined || JSON.stringify(branches).includes('"$ref"')) return first
  const depth = toUnion.match(STEP)?.length ?? 0
  const path = first.instancePath.split('/', depth + 1).join('/')
  const given = Pointer.Get(value, path)
  const wrongTag = ({ properties = {} }: Branch) =>
    Object.keys(properties).find((key) => isOther(properties[key]!, Object(given)[key]))
  const ofType = branches.filter((each) => each.type === undefined || hasType(given, each.type))
  const meant = ofType.find((each) => !isOther(each, given) && wrongTag(each) === undefined)
  if (meant !== undefined) {
    const inner = firstProblem(meant, given)
    return inner ? { ...inner, instancePath: path + inner.instancePath } : first
  }
  const tag = ofType[0] && wrongTag(ofType[0])
  const choices = tag ? ofType.flatMap(({ properties }) => properties?.[tag] ?? []) : branches
  const allowedValues = [...new Set(choices.flatMap(choicesOf))]
  const instancePath = tag ? `${path}/${tag}` : path
  return { ...first, keyword: 'enum', instancePath, params: { allowedValues } }
}

function isOther(branch: Branch, value: unknown): boolean {
  return 'const' in branch && branch.const !== value
}

function hasType(value: unknown, type: string): boolean {
  const own = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value
  return own === (type === 'integer' ? 'number' : type)
}

function choicesOf(branch: Branch): string[] {
  const values = 'const' in branch ? [branch.const] : branch.enum
  return (
    values?.map((each) => (typeof each === 'string' ? `"${each}"` : `${each}`)) ?? [
      `${branch.type}`,
    ]
  )
}
