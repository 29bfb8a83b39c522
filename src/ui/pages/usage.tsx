/** Resource usage of a task, from the time the page is opened. */
import { useState } from 'hono/jsx/dom'
import { read } from '../calls.ts'
import { Charts } from '../chart.tsx'
import { useEffect } from '../effect.ts'
import { memoryUnit } from '../format.ts'
import type { Series, TaskView, Usage } from '../view-models/index.ts'

const pauseMs = 2000
/** Ten minutes. */
const samplesMax = 300

/** Samples of a container while the page is visible. */
function useUsage(agent: string, container: string): readonly Usage[] {
  const [samples, setSamples] = useState<readonly Usage[]>([])
  useEffect(() => {
    setSamples([])
    const ended = new AbortController()
    const look = async () => {
      if (document.hidden) return
      // Agents that do not measure return nothing; a lost connection is shown at the top.
      const usage = await read<Usage | null>('usage', { agent, container }, ended.signal).catch(
        () => null,
      )
      if (usage === null || ended.signal.aborted) return
      setSamples((known) =>
        known.at(-1)?.at === usage.at ? known : [...known, usage].slice(-samplesMax),
      )
    }
    look()
    const timer = setInterval(look, pauseMs)
    return () => {
      ended.abort()
      clearInterval(timer)
    }
  }, [agent, container])
  return samples
}

export function UsageCharts({ task }: { task: TaskView }) {
  const { agent, container, cpus, mem } = task
  // An executor is measured as a whole.
  const measured = container?.parent ?? container
  const samples = useUsage(agent, measured?.value ?? '')
  const shared = container?.parent ? ' of its executor' : ''
  const [unit, size] = memoryUnit(mem)
  const series: Series[] = [
    {
      ...seriesOf(samples.slice(1), (usage, index) => cpusBetween(samples[index]!, usage)),
      name: `CPUs${shared}`,
      ...(!shared && { limit: cpus, unit: `of ${cpus}` }),
    },
    {
      ...seriesOf(samples.slice(1), ({ mem: used }) => used && used / size),
      name: `Memory${shared}`,
      unit,
      ...(!shared && { limit: mem / size, unit: `of ${mem / size} ${unit}` }),
    },
  ].filter(({ values }) => values.length > 0)
  if (measured === undefined || series.length === 0) return null
  return (
    <section class="section">
      <h2>Usage</h2>
      <Charts series={series} />
    </section>
  )
}

function seriesOf(
  samples: readonly Usage[],
  value: (usage: Usage, index: number) => number | undefined,
): Series {
  const values = samples.flatMap((usage, index) => value(usage, index) ?? [])
  return { name: '', unit: '', values, from: samples[0]?.at ?? 0, to: samples.at(-1)?.at ?? 0 }
}

function cpusBetween(before: Usage, now: Usage): number | undefined {
  if (before.cpuSeconds === undefined || now.cpuSeconds === undefined) return undefined
  return Math.max(0, now.cpuSeconds - before.cpuSeconds) / ((now.at - before.at) / 1000)
}
