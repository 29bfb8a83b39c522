/** The names of the rules of entities. */
export type Rule =
  | 'linearizable'
  | 'once'
  | 'durable'
  | 'all or nothing'
  | 'timers'
  | 'messages'
  | 'conservation'
  | 'promises'
  | 'jobs'
  | 'history'
  | 'answers'
  | 'progress'
  | 'trial'
  | 'leftovers'
  | 'catalog'
  | 'stuck'
  | 'singleton'
  | 'crash'
  | 'assertion'

export type Finding = readonly [rule: Rule, what: string]
