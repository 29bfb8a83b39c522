/**
 * Copies the output of a recorded process from its named pipes to its files
 * (`SpawnOptions.pipesOutput`). The launcher in Node does this, and so does the watcher of a process
 * whose launcher was killed.
 *
 * Everybody opens the pipes for reading and writing, which Linux allows (fifo(7)). So a process
 * gets no SIGPIPE while nobody copies, and its output waits in the pipe.
 *
 * Opening /dev/stdout checks the mode of the pipe, but not of its directory. So the pipes allow
 * everyone, for processes that change their user, and a private directory keeps all others out.
 */
import { spawnSync } from 'node:child_process'
import {
  chownSync,
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  readSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { Socket } from 'node:net'
import { attempt } from '../../base/attempt.ts'
import type { RecordedOutput } from '../../runtime/ports.ts'
import { pipeSuffixes } from '../../runtime/process-record.ts'
import { OutputFile } from './output-file.ts'
import { openOutput } from './start-process.ts'
import { ownVariables } from './user-command.ts'

const { O_NONBLOCK, O_RDWR } = constants

/** The most that a pipe holds, unless root has allowed more. */
const pipeBytesMax = 2 ** 20

const outputs = ['stdoutPath', 'stderrPath'] as const

/**
 * Creates the files, and for each a pipe with the same owner.
 * @returns the paths for the process: the files' own paths where there can be no pipes
 */
export function makePipes(output: RecordedOutput, bytesMax = 0): Omit<RecordedOutput, 'record'> {
  const paths: { stdoutPath?: string; stderrPath?: string } = {}
  mkdirSync(output.record + pipeSuffixes.directory, 0o700)
  if (bytesMax > 0) symlinkSync(String(bytesMax), output.record + pipeSuffixes.limit)
  for (const name of outputs) {
    const path = output[name]
    const pipe = output.record + pipeSuffixes[name]
    if (path === undefined) continue
    const file = openOutput(path)
    const { uid, gid } = fstatSync(file)
    closeSync(file)
    const { status } = spawnSync('mkfifo', ['-m', '666', '--', pipe], { env: ownVariables })
    if (status === 0 && process.getuid?.() === 0) chownSync(pipe, uid, gid)
    paths[name] = status === 0 ? pipe : path
  }
  return paths
}

export function removePipes(record: string): void {
  attempt(() => rmSync(record + pipeSuffixes.directory, { force: true, recursive: true }))
}

/** Returns a function that copies the rest, and stops. A process without pipes needs nothing. */
export function copyOutput(output: RecordedOutput): () => void {
  const { record } = output
  const bytesMax = Number(attempt(() => readlinkSync(record + pipeSuffixes.limit)) ?? 0)
  const stops = outputs.map((name) => copy(record + pipeSuffixes[name], output[name], bytesMax))
  return () => {
    for (const stop of stops.splice(0)) stop?.()
  }
}

function copy(from: string, to: string | undefined, bytesMax: number): (() => void) | undefined {
  const pipe = attempt(() => openSync(from, O_RDWR | O_NONBLOCK))
  if (pipe === undefined) return undefined
  const file = to === undefined ? undefined : OutputFile.open(to, fstatSync(pipe).uid, bytesMax)
  const write = (data: Buffer) => file?.write(data)
  const reader = new Socket({ fd: pipe, readable: true, writable: false }).unref()
  reader.on('data', write).on('error', () => undefined)
  return () => {
    if (!reader.destroyed) {
      // Passes what the stream has already read to `write`.
      reader.read()
      const rest = Buffer.allocUnsafeSlow(pipeBytesMax)
      write(rest.subarray(0, attempt(() => readSync(pipe, rest)) ?? 0))
      reader.destroy()
    }
    file?.close()
  }
}
