/** Writes what both SDKs do, from the texts of the scenarios that test it. */
import { readdirSync, readFileSync } from 'node:fs'

const folder = new URL('../../test/sdk/scenarios/', import.meta.url)
/** The others follow by name. */
const firstTopics = ['addresses.ts', 'logins.ts', 'tls.ts', 'brokers.ts']

const literal = String.raw`('(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")`
const titlePattern = new RegExp(String.raw`new Topic\(${literal}\)`)
const rowPattern = new RegExp(String.raw`^topic\.scenario\(\s*${literal},\s*${literal},`, 'gm')

export function scenarioFiles(): URL[] {
  const names = readdirSync(folder).toSorted()
  const ordered = new Set([...firstTopics.filter((name) => names.includes(name)), ...names])
  return [...ordered].map((name) => new URL(name, folder))
}

/** Reads the source, because importing it would start a test. */
export function topicIn(file: URL): { title: string; rows: string[][] } {
  const source = readFileSync(file, 'utf8')
  const textOf = (quoted = '') => quoted.slice(1, -1).replaceAll(/\\(.)/g, '$1')
  const rows = [...source.matchAll(rowPattern)].map((match) => match.slice(1).map(textOf))
  return { title: textOf(titlePattern.exec(source)?.[1]), rows }
}

export function sdkPage(): string {
  const sections = scenarioFiles()
    .map(topicIn)
    .map(({ title, rows }) => {
      const lines = [['if', 'then'], ['---', '---'], ...rows].map((row) => `| ${row.join(' | ')} |`)
      return `## ${title}\n\n${lines.join('\n')}\n`
    })
  const head = `# What both SDKs do

<!-- Generated from test/sdk/scenarios/ by "npm run docs". -->

The SDKs for [JavaScript](../develop/frameworks.md) and [Python](../develop/python.md) behave alike. One suite tests each row
below against both, with real brokers.
`
  return [head, ...sections].join('\n')
}
