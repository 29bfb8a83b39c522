/**
 * Each message is declared once. The declaration provides its TypeScript type (`Payload`), its
 * compiled check, and its entry in the AsyncAPI document.
 */
import type { Static, TSchema, TUnsafe } from 'typebox'
import type { Result } from '../result.ts'
import { checkable } from './checkable.ts'
import { compile, type Predicate } from './compile.ts'
import {
  type InputOf,
  isStandard,
  type OutputOf,
  type StandardSchema,
  thrownSentence,
  validate,
} from './standard-schema.ts'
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

/** A message whose body has a Standard Schema. Senders pass the schema's input, and the receiver gets its output. */
export interface ParsingMessage<
  Name extends string = string,
  Input = unknown,
  Output = unknown,
  Answer extends TSchema | undefined = TSchema | undefined,
> extends Message<Name, TUnsafe<Input>, Answer> {
  readonly parse: (body: unknown) => Result<Output, string>
}

/** The type of a message's body as its handler gets it. */
export type Received<M extends Message> = M extends {
  readonly parse: (body: unknown) => Result<infer Output, string>
}
  ? Output
  : Payload<M>

/** The type of a message's body. */
export type Payload<M extends Message> = Static<M['body']>

/** The type of the answer to a message; undefined if there is none. */
export type Reply<M extends Message> = M['reply'] extends TSchema ? Static<M['reply']> : undefined

/** Declares a message, with schemas of TypeBox or any Standard Schema. Its check is compiled on first use. */
export function message<const Name extends string, Body extends StandardSchema>(
  name: Name,
  doc: string,
  body: Body,
): ParsingMessage<Name, InputOf<Body>, OutputOf<Body>, undefined>
export function message<
  const Name extends string,
  Body extends StandardSchema,
  Answer extends TSchema,
>(
  name: Name,
  doc: string,
  body: Body,
  reply: Answer,
): ParsingMessage<Name, InputOf<Body>, OutputOf<Body>, TUnsafe<InputOf<Answer>>>
export function message<
  const Name extends string,
  Body extends TSchema,
  Answer extends StandardSchema,
>(name: Name, doc: string, body: Body, reply: Answer): Message<Name, Body, TUnsafe<InputOf<Answer>>>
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
  if (isStandard(doc)) throw new TypeError(`${name}: a description must come before the schema`)
  return Object.freeze({
    name,
    doc,
    body: checkable(name, body),
    reply: reply && checkable(`${name}.reply`, reply),
    check: checker(name, body),
    ...(isStandard(body) && { parse: (value: unknown) => validate(name, body, value) }),
  })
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
  if (isStandard(schema))
    return (value) => {
      const result = validate(name, schema, value)
      return result.ok ? undefined : result.error
    }
  let isValid: Predicate | undefined
  return (value) => {
    isValid ??= compile(checkable(name, schema))
    try {
      if (isValid(value)) return undefined
      const problem = firstProblem(checkable(name, schema), value)
      return problem ? sentence(name, problem) : `${name}: is not valid`
    } catch (error) {
      // The function of a `Type.Refine` may throw.
      return thrownSentence(name, error)
    }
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
