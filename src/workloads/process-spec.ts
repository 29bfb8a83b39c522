/** Fields that say how the process of a task is started and stopped (task-spec.ts). */
import { ok } from '../../protocol/result.ts'
import type { LinuxCapability } from '../../protocol/v1/container.ts'
import { allCapabilities } from '../containers/images/index.ts'
import { signalNumber } from '../containers/signals.ts'
import { anyText, type Field, list, mustBe, normalized, text } from './fields.ts'

/** Only a list: a text such as "--port 80" would silently become one argument. */
export const args: Field<readonly string[]> = {
  isText: true,
  read: (value) =>
    Array.isArray(value)
      ? list(anyText).read(value)
      : mustBe('a list, as in ["--port", "80"]', value),
}

export const workdir = text('an absolute path, as in /app, or "image"', /^(?:image|\/[^\0]*)$/)

/** `image`, the name of a signal with its prefix, or a number. */
export const stopSignal: Field<string> = {
  isText: true,
  read(value) {
    const given = String(value).trim().toUpperCase()
    if (given === 'IMAGE') return ok('image')
    const number = Array.isArray(value) ? undefined : signalNumber(given)
    if (number === undefined) return mustBe('a signal, as in SIGQUIT, or "image"', value)
    // Some numbers differ between processors, so a name stays one.
    return ok(/^(?:\d|SIG)/.test(given) ? given : `SIG${given}`)
  },
}

const capability: Field<LinuxCapability | 'ALL'> = {
  isText: true,
  read(value) {
    const given = String(value).trim().toUpperCase().replace(/^CAP_/, '')
    const found = given === 'ALL' ? given : allCapabilities.find((name) => name === given)
    return found === undefined ? mustBe('a capability, as in NET_ADMIN, or ALL', value) : ok(found)
  },
}

export const droppedCapabilities = list(capability)

/** `ALL` becomes the names, so that the rules for teams see each of them. */
export const capabilities = normalized(droppedCapabilities, (all) =>
  all.includes('ALL') ? allCapabilities : (all as readonly LinuxCapability[]),
)
