import { stringify } from 'smol-toml'
import type { Imported } from '../../workloads/import/index.ts'
import { renderJson } from '../output/listing.ts'

/** Documents as a file for `apply`, in TOML or JSON. */
export function renderWork(all: readonly Imported[], isJson: boolean): string {
  const work: Record<string, Record<string, unknown>> = {}
  for (const { kind, name, document } of all) work[kind] = { ...work[kind], [name]: document }
  return isJson ? renderJson(work) : `${stringify(work)}\n`
}
