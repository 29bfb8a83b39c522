/** The local files and modules that documents name. */
import { resolve } from 'node:path'
import { mapValues } from '../base/map-values.ts'
import { isIncludedPath, localModuleOf } from './module.ts'
import type { JobDocument, ServiceDocument, WorkloadDocuments } from './spec.ts'
import { isLocal, mapFiles } from './task-files.ts'

type Document = ServiceDocument | JobDocument

export function mapDocuments<Documents extends Partial<WorkloadDocuments>>(
  documents: Documents,
  change: (document: Document, kind: string, name: string) => Document,
): Documents {
  const changed = (['service', 'job'] as const).flatMap((kind) => {
    const all = documents[kind]
    if (all === undefined) return []
    return [[kind, mapValues<Document, Document>(all, (own, name) => change(own, kind, name))]]
  })
  return { ...documents, ...Object.fromEntries(changed) }
}

/** Sources are relative to the directory of their document. */
export function withSourcesFrom<Documents extends Partial<WorkloadDocuments>>(
  documents: Documents,
  directory: string,
): Documents {
  return mapDocuments(documents, (document) => {
    const module = localModuleOf(document)
    const module_include = document.module_include?.map((each) =>
      isIncludedPath(each) ? resolve(directory, each) : each,
    )
    const own =
      module === undefined
        ? document
        : {
            ...document,
            module: resolve(directory, module),
            ...(module_include && { module_include }),
          }
    return mapFiles(own, ({ source, ...rest }) => ({
      ...rest,
      source: source !== undefined && isLocal(source) ? resolve(directory, source) : source,
    }))
  })
}
