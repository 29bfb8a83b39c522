import { callScheduler } from '../calls.ts'
import { Confirm } from '../components.tsx'
import { href, replaceLocation } from '../location.ts'

const kinds = {
  service: { call: 'REMOVE_SERVICE', list: 'services' },
  job: { call: 'REMOVE_JOB', list: 'jobs' },
}

interface RemoveProps {
  readonly kind: keyof typeof kinds
  readonly name: string
  /** What ends with it: `3 instances` */
  readonly ends: string
}

/** The scheduler forgets what it removes, so the address tells the next page what has happened. */
export function RemoveWorkload({ kind, name, ends }: RemoveProps) {
  const { call, list } = kinds[kind]
  const remove = async () => {
    const { hash } = location
    await callScheduler(call, { name })
    if (location.hash === hash) replaceLocation(`${href(list, name)}?removed`)
  }
  return (
    <Confirm dangerous sure={`Yes, end ${ends} and delete ${name}`} run={remove}>
      Remove …
    </Confirm>
  )
}
