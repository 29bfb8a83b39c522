/** Places a statechart with ELK. That library is large and slow, so it is a worker that the first chart loads. */
import Elk, { type ELK } from 'elkjs/lib/elk-api.js'
import type { Chart } from '../../../protocol/entities/pages.ts'
import { visible } from '../visible-text.ts'
import { type Box, type Direction, graphOf, type Measure } from './graph.ts'

/** Text stays readable down to this scale. A wider chart scrolls. */
export const SCALE_MIN = 0.85
/** As in entities.css. */
const fonts = { name: '600 13px', note: '11px' }

interface Engine {
  readonly elk: ELK
  /** ELK would wait for ever for a worker that has not loaded. */
  readonly failed: Promise<never>
}

let engine: Engine | undefined

function startEngine(): Engine {
  const worker = new Worker('ui/elk-worker.js')
  const failed = new Promise<never>((_, reject) => {
    worker.addEventListener('error', () => {
      engine = undefined
      worker.terminate()
      reject(new Error('its layout library did not load'))
    })
  })
  return { elk: new Elk({ workerFactory: () => worker, algorithms: ['layered'] }), failed }
}

/** The chart runs from left to right if that fits the width, and otherwise in the narrower direction. */
export async function layOut(chart: Chart, width: number, badgeWidth: number): Promise<Box> {
  engine ??= startEngine()
  const { elk, failed } = engine
  const canvas = document.createElement('canvas').getContext('2d')!
  const { fontFamily } = getComputedStyle(document.body)
  const measure: Measure = (text, style) => {
    canvas.font = `${fonts[style]} ${fontFamily}`
    return Math.ceil(canvas.measureText(visible(text)).width)
  }
  const place = (direction: Direction) =>
    Promise.race([
      elk.layout(graphOf(chart, direction, measure, badgeWidth)) as Promise<Box>,
      failed,
    ])
  const wide = await place('RIGHT')
  if (wide.width! * SCALE_MIN <= width) return wide
  const tall = await place('DOWN')
  return tall.width! < wide.width! ? tall : wide
}
