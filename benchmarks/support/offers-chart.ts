/** Draws offers per second beside those of Mesos, for the README. */
import { drawBars } from '../../src/bench/bar-chart.ts'

/**
 * The C++ master of Mesos 1.12.0-dev in another run on the same kind of machine: v1 HTTP API,
 * simulated agents, an allocation interval of 10 ms, and one scheduler that declines at once.
 */
export const mesos = { agents: 1000, offersPerSecond: 8800 } as const

/** Meseta's offers per second under the same load, all from one run. */
export interface Rates {
  readonly json: number
  readonly protobuf: number
  readonly nats: number
}

/** The text of an SVG file. It has a ratio only for the API that both systems have. */
export function drawOffers({ json, protobuf, nats }: Rates): string {
  const bar = (name: string, value: number, isReference = false) => ({
    value,
    label: `${name} ${rounded(value)}`,
    isReference,
  })
  const [low, high] = [json, protobuf]
    .sort((a, b) => a - b)
    .map((rate) => rounded(rate / mesos.offersPerSecond))
  return drawBars({
    title: 'Offers per second',
    subtitle: `${rounded(mesos.agents)} agents, one framework that declines at once`,
    groups: [
      {
        name: `Over Mesos' HTTP API: ${low === high ? low : `${low} to ${high}`} times Mesos`,
        bars: [
          bar('Meseta, protobuf', protobuf),
          bar('Meseta, JSON', json),
          bar('Mesos 1.12, in another run', mesos.offersPerSecond, true),
        ],
      },
      { name: 'Over NATS, which Mesos does not have', bars: [bar('Meseta', nats)] },
    ],
  })
}

/** To two digits; more would change with each run. */
function rounded(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 2 })
}
