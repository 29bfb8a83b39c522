/**
 * A seccomp filter that refuses nothing. It holds each call that gives a process another user than root, until
 * the launcher's listener lets it continue. See seccomp_unotify(2), and the step `defer` in isolation.pl.
 */

interface Architecture {
  /** AUDIT_ARCH of linux/audit.h. */
  readonly id: number
  readonly seccomp: number
  /** setuid, setreuid, setresuid and setfsuid. */
  readonly calls: readonly number[]
}

const architectures: Partial<Record<string, Architecture>> = {
  x64: { id: 0xc000003e, seccomp: 317, calls: [105, 113, 117, 122] },
  arm64: { id: 0xc00000b7, seccomp: 277, calls: [146, 145, 147, 151] },
}

/** For each of those calls, the argument with the user who will access files. */
const USER_ARGUMENTS = [0, 1, 1, 0]
const ROOT = 0
const UNCHANGED = 0xffffffff

/** Offsets in `struct seccomp_data`. */
const offsets = { call: 0, architecture: 4, arguments: 16 }

/** An instruction of classic BPF. A jump skips `ifTrue` or `ifFalse` instructions. */
function instruction(code: number, value: number, ifTrue = 0, ifFalse = 0): Buffer {
  const bytes = Buffer.from([code, 0, ifTrue, ifFalse, 0, 0, 0, 0])
  bytes.writeUInt32LE(value, 4)
  return bytes
}

const load = (offset: number): Buffer => instruction(0x20, offset)
const skipIf = (value: number, count: number): Buffer => instruction(0x15, value, count, 0)
const skipUnless = (value: number, count: number): Buffer => instruction(0x15, value, 0, count)
const allow = instruction(0x06, 0x7fff0000)
const notify = instruction(0x06, 0x7fc00000)

/** The number of seccomp(2), and the filter. Undefined on other architectures. */
export function userChangeFilter(): { seccomp: number; program: Buffer } | undefined {
  const architecture = architectures[process.arch]
  if (architecture === undefined) return undefined
  const { id, seccomp, calls } = architecture
  const checks = calls.flatMap((call, index) => {
    const user = load(offsets.arguments + 8 * USER_ARGUMENTS[index]!)
    const check = [user, skipIf(ROOT, 2), skipIf(UNCHANGED, 1), notify, allow]
    return [skipUnless(call, check.length), ...check]
  })
  const start = [load(offsets.architecture), skipIf(id, 1), allow, load(offsets.call)]
  return { seccomp, program: Buffer.concat([...start, ...checks, allow]) }
}
