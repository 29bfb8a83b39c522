/**
 * Detects lost events of the cluster: the leading master numbers the events of its epoch, starting
 * from 1.
 */

export interface EventNumber {
  readonly epoch: number
  readonly sequence: number
}

export class Sequence {
  #last: EventNumber | undefined
  /** The last one that the master had published when it was asked. */
  #published: EventNumber | undefined

  /** Takes the number that comes with the master's state: of the last event that the state includes. */
  read(last: EventNumber): void {
    this.#last ??= last
    this.#published = last
  }

  /**
   * Whether the latest events were lost. To be asked some time after `read`, because the
   * answer of the master may overtake its events.
   */
  lacks(): boolean {
    const last = this.#last
    const published = this.#published
    if (last === undefined || published === undefined) return false
    const { epoch, sequence } = published
    if (epoch < last.epoch || (epoch === last.epoch && sequence <= last.sequence)) return false
    this.#last = published
    return true
  }

  /** Processes the next event. Returns whether earlier ones were lost. */
  skips({ epoch, sequence }: EventNumber): boolean {
    const last = this.#last
    if (last !== undefined && epoch < last.epoch) return false
    const expected = last?.epoch === epoch ? last.sequence + 1 : 1
    if (last?.epoch === epoch && sequence < expected) return false
    this.#last = { epoch, sequence }
    return last !== undefined && sequence > expected
  }

  /** Stops expecting events. */
  end(): void {
    this.#last = undefined
    this.#published = undefined
  }
}
