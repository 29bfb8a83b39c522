/** What an ended task or run used, beside what it asked for. */
import { describeUsage, oversizeNotes, type UsageSummary } from '../../usage/task-usage.ts'
import { Facts } from '../components.tsx'
import { duration, memory } from '../format.ts'

const formats = { duration, memory }

export function Used({ title, used }: { title: string; used: UsageSummary | null }) {
  const texts = describeUsage(used, formats)
  return (
    <section>
      <h2>{title}</h2>
      <Facts
        facts={[
          ['Duration', texts.duration],
          ['CPU time', texts.cpu],
          ['Peak memory', texts.memory],
        ]}
      />
      {oversizeNotes(used, formats).map((note) => (
        <p key={note}>
          <b>Note:</b> {note}
        </p>
      ))}
    </section>
  )
}
