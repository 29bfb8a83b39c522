/** The parts that several pages share. */

/** One kind of resource: cpus, gpus, mem or disk. */
export interface Amount {
  readonly name: 'cpus' | 'mem' | 'disk' | 'gpus'
  readonly total: number
  readonly allocated: number
  readonly offered: number
}

export type Counts<Key extends string> = Readonly<Partial<Record<Key, number>>>

/** The object does not exist, or is currently unavailable. */
export interface MissingView {
  readonly page: 'missing'
  readonly title: string
  readonly text: string
  /** For a node that does not run: the way to the others. */
  readonly choice?: NodeChoice
}

/** A node, and the others that the user can choose. */
export interface NodeChoice {
  readonly node: string
  readonly nodes: readonly string[]
  /** The cluster has more nodes than `nodes`. */
  readonly hasMoreNodes: boolean
}

/** An event. */
export interface EventRow {
  readonly id: number
  readonly at: number
  readonly kind: 'task' | 'agent' | 'framework' | 'leader'
  /** The state of a task or of an agent, which determines its symbol. */
  readonly state: string
  readonly name: string
  /** Address of the page about the object. */
  readonly link: string
  readonly text: string
}

/** Samples at equal intervals; the last one is the newest. */
export interface Series {
  readonly name: string
  readonly unit: string
  readonly from: number
  readonly to: number
  readonly values: readonly number[]
  /** Maximum possible value. */
  readonly limit?: number
}

/** Values by which a list can be filtered, with the number of entries for each. */
export interface Facet {
  /** The field in the address. */
  readonly field: string
  readonly title: string
  /** The most frequent values, and the number of all. */
  readonly values: readonly { value: string; label: string; count: number }[]
  readonly total: number
}

/** One page of a longer list. */
export interface Pagination {
  /** Number of all entries, and of those that match the filter. */
  readonly total: number
  readonly matching: number
  /** Index of the first row, and the maximum number of rows in a page. */
  readonly from: number
  readonly size: number
  /** The source has sent only its first `matching` entries. A narrower filter finds the others. */
  readonly isCut?: boolean
  /** The query that this page answers. The address may already have another. */
  readonly query: string
}

/** The results of the search. */
export interface SearchResult {
  readonly kind: 'agent' | 'entity' | 'framework' | 'job' | 'service' | 'task'
  readonly name: string
  /** Absent if the result leads to a list. */
  readonly state?: string
  readonly text: string
  readonly link: string
}
