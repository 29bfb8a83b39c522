/** Names of signals, as people and images write them. Pure. */
import { constants } from 'node:os'

/** The real-time signals of Linux, as its C library numbers them. */
const realtimeMin = 34
const realtimeMax = 64

/** The number of `SIGQUIT`, `quit`, `3` or `SIGRTMIN+3`; undefined if it is not a signal. */
export function signalNumber(text: string): number | undefined {
  const name = text.trim().toUpperCase().replace(/^SIG/, '')
  const within = (least: number, number: number) =>
    least <= number && number <= realtimeMax ? number : undefined
  if (/^\d+$/.test(name)) return within(1, Number(name))
  const [, end, offset = 0] = /^RT(MIN|MAX)([+-]\d+)?$/.exec(name) ?? []
  if (end === undefined) return constants.signals[`SIG${name}` as NodeJS.Signals]
  return within(realtimeMin, (end === 'MIN' ? realtimeMin : realtimeMax) + Number(offset))
}

/** Whether it is a signal for which a program can have a handler. */
export function isCatchable(text: string): boolean {
  const number = signalNumber(text)
  const { SIGKILL, SIGSTOP } = constants.signals
  return number !== undefined && number !== SIGKILL && number !== SIGSTOP
}
