/** What `apply` would send for the module of a project. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { unpackEntries } from '../../protocol/work/task-files.ts'
import { packFiles } from '../../src/submit/local-files.ts'
import { readWork } from '../../src/submit/reading.ts'
import { type Files, project } from './project.ts'
import { temporaryDirectory } from './temp.ts'

let count = 0

/**
 * @param fields further lines of the document
 * @param root where the project lies
 */
export async function packModule(module: string, files: Files, fields = '', root?: string) {
  // The command says each thing once, so every service has a name of its own.
  const name = `shop${++count}`
  const text = `[service.${name}]\nmodule = "${module}"\n${fields}`
  const work = readWork([join(project({ 'shop.toml': text, ...files }, root), 'shop.toml')])
  const { write } = process.stderr
  let said = ''
  process.stderr.write = (text: string) => {
    said += text
    return true
  }
  const { documents, files: sent } = await packFiles(work).finally(() => {
    process.stderr.write = write
  })
  const document = documents.service[name]!
  const { data, sha256 } = sent.at(-1)![1]
  const unpacked = unpackEntries(data)
  const entries = unpacked.ok ? unpacked.value : []
  /** Runs it apart from its project, as an agent does. */
  const run = () => {
    const cwd = temporaryDirectory('sandbox')
    for (const { path, data } of entries)
      if (data === undefined) mkdirSync(join(cwd, 'module', path))
      else writeFileSync(join(cwd, 'module', path), data)
    const args = ['--enable-source-maps', document.module!]
    return execFileSync(process.execPath, args, { cwd, env: {}, encoding: 'utf8' }).trim()
  }
  const texts = new Map(entries.flatMap(({ path, data }) => (data ? [[path, data]] : [])))
  return {
    document,
    sent,
    sha256,
    said,
    paths: [...texts.keys()],
    textOf: (path: string) => `${Buffer.from(texts.get(path) ?? [])}`,
    run,
  }
}
