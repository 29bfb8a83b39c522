/**
 * Each message is declared once. The declaration provides its TypeScript type (`Payload`), its
 * compiled check, and its entry in the AsyncAPI document.
 */
import type { Static, TSchema } from 'typebox'
import { compile, type Predicate } from './compile.ts'
import { firstProblem, type Problem } from './unions.ts'

/**
 * Describes the first error of a value in a sentence that names the place. Returns undefined if the
 * value is valid.
 */
export type Check = (value: unknown) => string | undefined

/** A declared message. `reply` is the schema of the answer; absent if there is none. */
export interface Message<
  Name extends string = string,
  Body extends TSchema = TSchema,
  Answer extends TSchema | undefined = TSchema | undefined,
> {
  readonly name: Name
  /** One sentence about its purpose. */
  readonly doc: string
  readonly body: Body
  readonly reply: Answer
  /**
   * Strict about types, but ignores unknown fields.
   * @example RegisterAgent.check({}) // 'REGISTER_AGENT.agent_info: is missing'
   */
  readonly check: Check
}

/** The type of a message's body. */
export type Payload<M extends Message> = Static<M['body']>

/** The type of the answer to a message; undefined if there is none. */
export type Reply<M extends Message> = M['reply'] extends TSchema ? Static<M['reply']> : undefined

/** Declares a message. Its check is compiled on first use. */
export function message<const Name extends string, Body extends TSchema>(
  name: Name,
  doc: string,
  body: Body,
): Message<Name, Body, undefined>
export function message<const Name extends string, Body extends TSchema, Answer extends TSchema>(
  name: Name,
  doc: string,
  body: Body,
  reply: Answer,
): Message<Name, Body, Answer>
export function message(name: string, doc: string, body: TSchema, reply?: TSchema): Message {
  return Object.freeze({ name, doc, body, reply, check: checker(name, body) })
}

/** A declared document that is not a message itself: a file, a record of the registry, a reply. */
export interface Document<Body extends TSchema = TSchema> {
  readonly name: string
  readonly body: Body
  readonly check: Check
}

/** Declares such a document. The sentences of its check begin with `name`. */
export function document<Body extends TSchema>(name: string, body: Body): Document<Body> {
  return Object.freeze({ name, body, check: checker(name, body) })
}

/** The check of a schema, compiled on first use. Its sentences begin with `name`. */
export function checker(name: string, schema: TSchema): Check {
  let isValid: Predicate | undefined
  return (value) => {
    isValid ??= compile(schema)
    if (isValid(value)) return undefined
    const problem = firstProblem(schema, value)
    return problem ? sentence(name, problem) : `${name}: is not valid`
  }
}

/** Maximum length of a path in a sentence, since the sender chooses the keys of maps. */
const pathLengthMax = 200

function sentence(name: string, problem: Problem): string {
  const params = problem.params as Record<string, unknown>
  let path = problem.instancePath.replaceAll('/', '.').replaceAll('~1', '/').replaceAll('~0', '~')
  if (path.length > pathLengthMax) path = `${path.slice(0, pathLengthMax)}...`
  switch (problem.keyword) {
    case 'required':
      return `${name}${path}.${(params.requiredProperties as string[])[0]}: is missing`
    case 'enum':
      return `${name}${path}: must be one of ${(params.allowedValues as unknown[]).join(', ')}`
    case 'const':
      return `${name}${path}: must be ${JSON.stringify(params.allowedValue)}`
    default:
      return `${name}${path}: ${problem.message}`
  }
}
