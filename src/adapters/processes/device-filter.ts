/**
 * Control groups of version 2 have no list of devices. They ask a program in eBPF instead. See
 * "Device controller" in the kernel's cgroup-v2.rst, and `bpf_cgroup_dev_ctx` in linux/bpf.h.
 */
import type { DeviceRule } from '../../runtime/ports.ts'

type Instruction = readonly [code: number, to: number, from: number, offset: number, value: number]

const LOAD = 0x61
const AND = 0x57
const SHIFT_RIGHT = 0x77
const SET = 0xb7
const SKIP_UNLESS_EQUAL = 0x55
const SKIP_IF_ANY_BIT = 0x45
const EXIT = 0x95
/** Registers. */
const RESULT = 0
const CONTEXT = 1
const TYPE = 2
const ACCESS = 3
const MAJOR = 4
const MINOR = 5
const types = { b: 1, c: 2 }
const accessBits = { m: 1, r: 2, w: 4 }

/** The program that allows only what one of the rules allows. For little-endian processors. */
export function deviceProgram(rules: readonly DeviceRule[]): Buffer {
  const program: Instruction[] = [
    // The first word has the access in its upper half, and the type in the lower one.
    [LOAD, TYPE, CONTEXT, 0, 0],
    [AND, TYPE, 0, 0, 0xffff],
    [LOAD, ACCESS, CONTEXT, 0, 0],
    [SHIFT_RIGHT, ACCESS, 0, 0, 16],
    [LOAD, MAJOR, CONTEXT, 4, 0],
    [LOAD, MINOR, CONTEXT, 8, 0],
    ...rules.flatMap(allowing),
    ...returning(0),
  ]
  return Buffer.concat(program.map(encode))
}

/** Each test that fails skips to the next rule. */
function allowing({ type, major, minor, access }: DeviceRule): Instruction[] {
  const denied = Object.entries(accessBits).filter(([letter]) => !access.includes(letter))
  const tests: Array<readonly [code: number, register: number, value: number]> = [
    [SKIP_UNLESS_EQUAL, TYPE, types[type]],
  ]
  if (major !== undefined) tests.push([SKIP_UNLESS_EQUAL, MAJOR, major])
  if (minor !== undefined) tests.push([SKIP_UNLESS_EQUAL, MINOR, minor])
  for (const [, bit] of denied) tests.push([SKIP_IF_ANY_BIT, ACCESS, bit])
  const end = returning(1)
  const skips = tests.map(
    ([code, register, value], index): Instruction => [
      code,
      register,
      0,
      tests.length - index - 1 + end.length,
      value,
    ],
  )
  return [...skips, ...end]
}

function returning(value: number): Instruction[] {
  return [
    [SET, RESULT, 0, 0, value],
    [EXIT, 0, 0, 0, 0],
  ]
}

function encode([code, to, from, offset, value]: Instruction): Buffer {
  const bytes = Buffer.from([code, (from << 4) | to, 0, 0, 0, 0, 0, 0])
  bytes.writeInt16LE(offset, 2)
  bytes.writeInt32LE(value, 4)
  return bytes
}
