/** The generated pages of the documentation. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { asyncApiDocument, fieldDescriptions } from '../../../docs/generate/asyncapi.ts'
import { outdated } from '../../../docs/generate/index.ts'
import type { Document } from '../../support/master-world.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('protocol documentation')

test('the committed pages match the code (npm run docs)', async () => {
  assert.equal(await outdated(), [])
})

test('every reference within the AsyncAPI document resolves', () => {
  const document = asyncApiDocument()
  const references = new Set<string>()
  JSON.stringify(document, (key, value) => {
    if (key === '$ref') references.add(value)
    return value
  })
  assert.ok(references.size > 100)
  for (const reference of references) {
    let target: unknown = document
    for (const step of reference.slice(2).split('/')) {
      target = (target as Record<string, unknown> | undefined)?.[step]
    }
    assert.ok(target, reference)
  }
})

test('keys of channels, operations and components are valid in AsyncAPI', () => {
  const { channels, operations, components } = asyncApiDocument() as Record<string, object>
  const sections = [channels, operations, ...Object.values(components!)]
  for (const section of sections as object[]) {
    for (const key of Object.keys(section)) assert.match(key, /^[A-Za-z0-9._-]+$/)
  }
})

test('each call and event has its schema, summary and, where there is one, its reply', () => {
  const { operations, components } = asyncApiDocument() as Record<string, Record<string, object>>
  const messages = components!.messages as Record<string, { summary: string; payload: unknown }>
  for (const key of ['frameworkCall.ACCEPT', 'executorEvent.LAUNCH', 'clusterEvent.TASK_ADDED']) {
    assert.ok(messages[key]?.summary && messages[key]?.payload, key)
    assert.ok(operations![key], key)
  }
  assert.ok('reply' in operations!['masterCall.GET_STATE']!)
  assert.ok('reply' in operations!['workCall.APPLY_WORK']!)
  assert.not.ok('reply' in operations!['frameworkEvent.OFFERS']!)
})

/** Fields that refer to a named schema, or only hold others, need no text of their own. */
function undescribed(schema: Document, path: string): string[] {
  const inner = schema.items ?? schema.additionalProperties ?? schema
  const fields = Object.entries<Document>(inner.properties ?? {})
  if (fields.length === 0) return schema.description || inner.$ref || schema.const ? [] : [path]
  // The parts of a compact offer are described in Offer.
  if (path.startsWith('CompactOffers.changes.')) return []
  return fields.flatMap(([name, field]) => undescribed(field, `${path}.${name}`))
}

test('the fields of frameworks and executors have descriptions', () => {
  const { messages, schemas } = asyncApiDocument().components as Document
  const payloads = Object.entries<Document>(messages)
    .filter(([key]) => /^(framework|executor|Error)/.test(key))
    .flatMap(([key, { payload }]) => undescribed(payload, key))
  const documents = Object.keys(fieldDescriptions)
    .filter((key) => key in schemas)
    .flatMap((key) => undescribed(schemas[key], key))
  assert.equal([...payloads, ...documents], [])
  assert.match(schemas.TaskStatus.properties.uuid.description, 'ACKNOWLEDGE')
})

test('the page in YAML reads back as the AsyncAPI document', () => {
  const page = readFileSync(new URL('../../../docs/asyncapi.yaml', import.meta.url), 'utf8')
  assert.equal(parse(page), JSON.parse(JSON.stringify(asyncApiDocument())))
})

test.run()
