/**
 * A program on the JavaScript SDK that a scenario drives. `puppet.py` is its twin.
 *
 * Each line of its input is `{ id, command, args }`, and gets the line `{ id, value }` or
 * `{ id, error }`. The command `framework.start` calls the export `start` of `framework.ts`.
 * Its other lines are events: `{ event, ... }`. Bytes appear as text.
 */
import { createInterface } from 'node:readline'
import type { Offer } from '../../../protocol/v1/offer.ts'
import type { Connected, SchedulerCallbacks } from '../../../src/framework/index.ts'

export class Puppet {
  /** The running framework. */
  connected!: Connected
  /** A command may replace any of them, also before the start. */
  callbacks: SchedulerCallbacks = {}
  /** Each is asked in turn whether it takes an offer. The puppet declines the rest. */
  takers: Array<(offer: Offer) => boolean> = []

  emit(event: string, fields: object = {}): void {
    write({ event, ...fields })
  }

  describe(error: unknown): object {
    const { code, message = String(error), name } = error as Error & { code?: string }
    return { code, message, name }
  }
}

function write(line: object): void {
  const text = JSON.stringify(line, function (this: Record<string, unknown>, key, value) {
    return this[key] instanceof Uint8Array ? Buffer.from(this[key]).toString() : value
  })
  process.stdout.write(`${text}\n`)
}

let puppet = new Puppet()

async function obey(line: string): Promise<void> {
  const { id, command, args } = JSON.parse(line)
  const [file, name] = command.split('.')
  const current = puppet
  try {
    const value = await (await import(`./${file}.ts`))[name](current, args)
    if (command === 'framework.reset') puppet = new Puppet()
    write({ id, value })
  } catch (error) {
    write({ id, error: current.describe(error) })
  }
}

createInterface({ input: process.stdin })
  .on('line', obey)
  .on('close', () => process.exit())
