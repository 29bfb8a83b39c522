/** The port for processes. See ports.ts. */
import type { TaskUsage } from '../../protocol/v1/status.ts'

/** A process started by `Processes.spawn`, or found by `adopt`. */
export interface ProcessHandle {
  readonly pid: number
  /** Distinguishes it from a later process with the same pid (start time in kernel ticks). */
  readonly startTime: string
  /**
   * Resolves when the process has ended. Both values are null for an adopted process, because only
   * its parent learns its status.
   */
  readonly exited: Promise<{
    readonly code: number | null
    readonly signal: string | null
    /** Only with `SpawnOptions.measure`. */
    readonly usage?: TaskUsage
  }>
}

/** Where to find what a process has used. Without a counter, the launcher estimates if it can. */
export interface Measure {
  /** `cpu.stat` or `cpuacct.usage` of a control group. Default: `cpu.stat` of its first group. */
  readonly cpu?: string
  /** `memory.peak` or `memory.max_usage_in_bytes` of a control group. */
  readonly memory?: string
  /** The process only stands for the work, which others do. */
  readonly durationOnly?: boolean
}

export interface SpawnOptions {
  readonly command: string
  readonly args: readonly string[]
  readonly cwd: string
  /** The whole environment: nothing is inherited. */
  readonly env: Readonly<Record<string, string>>
  /** Files to which standard output and error are appended; absent = discarded. */
  readonly stdoutPath?: string
  readonly stderrPath?: string
  /**
   * The process writes to pipes, and its launcher appends to the files. On Linux, a process that has
   * the file itself erases it when it opens `/dev/stdout`. The files are complete when its end is
   * reported. Only with `record`.
   */
  readonly pipesOutput?: boolean
  /** The size at which the launcher rotates each of these files. Only with `pipesOutput`. */
  readonly outputBytesMax?: number
  /** The launcher in Perl notes when the output came (output-rotation.ts). Only with `pipesOutput`. */
  readonly stampsOutput?: boolean
  /** Makes it the leader of a new session (and process group), which outlives this process. */
  readonly detached: boolean
  /**
   * Path prefix of the files with which the process can be found, and its exit status read, after
   * its parent is gone (`ports/record.ts`). Implies `detached`. `exited` returns 128 + n for signal
   * n. When the process ends, everything that it started is killed, including other sessions.
   * Without control groups, such processes are recognised by their working directory below the
   * directory of that prefix, or by a variable that contains it. A program that cannot start ends
   * with 126 or 127. If `<record>.shim` already exists, nothing is started, and the call rejects
   * with SPAWN_FAILED.
   */
  readonly record?: string
  /** Numeric user and group to switch to permanently; needs root. */
  readonly uid?: number
  readonly gid?: number
  /**
   * All of its groups; default only one. Only with `record`. The user also becomes the owner of the
   * output files.
   */
  readonly groups?: readonly number[]
  /**
   * Control groups that it starts in, created by the caller. The first one contains all of its
   * processes, and is emptied and removed when it ends. The caller removes the others. Only with
   * `record`.
   */
  readonly cgroups?: readonly string[]
  /**
   * Files of control groups, and what they hold from its start on, in order. Their folders and those in `cgroups` are
   * made if they are missing. If one cannot be written the process does not start. Only with `record`.
   */
  readonly limits?: ReadonlyArray<readonly [path: string, text: string]>
  /** Its end says what it has used, and so does its record. Only with `record`. */
  readonly measure?: Measure
  /**
   * Directories that it sees in another place, or read-only. Only with `record`; needs root on
   * Linux. If one does not exist, the process ends with 126.
   */
  readonly mounts?: readonly Mount[]
  /**
   * Directories that it can reach although their parents are closed to its user. It sees nothing
   * else in those parents. Those that do not exist are left out. Needs the same as `mounts`.
   */
  readonly reachable?: readonly string[]
  /**
   * Below this directory, the mounts of `reachable` wait until a process of the command becomes another user
   * than root. Until then, `rename` works between those paths. Needs the launcher in Perl and Linux 5.6;
   * otherwise they are made at once.
   */
  readonly unmountedBelow?: string
  /**
   * It gets a read-only copy of /dev that lacks these paths. Among its mounts, the copy is also at the empty
   * directory `copy`, where root can change it. Needs the same as `mounts`, and the launcher in Perl.
   */
  readonly hiddenDevices?: {
    readonly paths: readonly string[]
    readonly copy: string
    /** Devices that it may open there, whatever their mode on the host. */
    readonly granted?: readonly string[]
  }
  /**
   * It gets a /proc that shows only the processes of its own user, unless that user is root. Needs the same
   * as `mounts`. Before Linux 5.8, or in a container that forbids this mount, it keeps the host's /proc.
   */
  readonly hidesProcesses?: true
  /** Keeps it and all that it starts from other devices. Only with `record`; needs root on Linux. */
  readonly deviceFilter?: DeviceFilter
  /** Paths of namespaces that it joins. Only with `record`; needs root on Linux. */
  readonly namespaces?: Partial<Readonly<Record<'net' | 'mount', string>>>
  /** Only with `record`; needs util-linux. If they cannot be granted, the process ends with 1. */
  readonly rights?: Rights
}

/** Where the output of a process with `pipesOutput` goes. */
export interface RecordedOutput extends Pick<SpawnOptions, 'stdoutPath' | 'stderrPath'> {
  readonly record: string
}

/** What a process may do and use, besides the permissions of its user. */
export interface Rights {
  /** Capabilities of Linux, such as `NET_RAW`. Needs root. */
  readonly capabilities?: {
    /** The most that it can ever have, including the programs that it starts. */
    readonly bounding: readonly string[]
    /** What it has from its start on. Absent: everything for root, nothing for others. */
    readonly effective?: readonly string[]
  }
  /** No program that it starts gets more rights, whatever the file says. */
  readonly noNewPrivileges?: boolean
  /** Permissions that its new files lack. Absent: those that the files of its starter lack. */
  readonly umask?: number
  /** By the kernel's name of the resource, such as `nofile`. */
  readonly limits?: Readonly<Record<string, ResourceLimit>>
}

/** Absent: unlimited. The process itself may raise the soft limit up to the hard one. */
export interface ResourceLimit {
  readonly soft?: number
  readonly hard?: number
}

/** A directory or file, and where the process sees it. */
export interface Mount {
  readonly source: string
  readonly target: string
  readonly readOnly: boolean
  /** False: no device file in it can be opened. `readOnly` alone does not stop writes to a device. */
  readonly opensDevices?: boolean
}

/**
 * A control group of version 1 with the controller `devices`, which the process enters. Or rules for
 * its own group of version 2, which need the launcher in Perl.
 */
export type DeviceFilter = { readonly group: string } | { readonly rules: readonly DeviceRule[] }

/** Allows block or character devices. An absent number stands for all. */
export interface DeviceRule {
  readonly type: 'b' | 'c'
  readonly major?: number
  readonly minor?: number
  /** Letters: `r` to read, `w` to write, and `m` to make a device file. */
  readonly access: string
}

/** Signals that processes are sent, with their numbers on Linux. */
export const processSignals: Readonly<Record<ProcessSignal, number>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGKILL: 9,
  SIGUSR1: 10,
  SIGUSR2: 12,
  SIGTERM: 15,
  SIGCONT: 18,
  SIGSTOP: 19,
}
export type ProcessSignal =
  | 'SIGHUP'
  | 'SIGINT'
  | 'SIGQUIT'
  | 'SIGKILL'
  | 'SIGUSR1'
  | 'SIGUSR2'
  | 'SIGTERM'
  | 'SIGCONT'
  | 'SIGSTOP'

/** Operating-system processes. */
export interface Processes {
  /** Rejects with ProcessError if the program cannot be started. */
  spawn(options: SpawnOptions): Promise<ProcessHandle>
  /**
   * Finds a live process again; undefined if it has ended, or its pid belongs to another.
   * @param output to copy if its launcher is killed
   */
  adopt(pid: number, startTime: string, output?: RecordedOutput): Promise<ProcessHandle | undefined>
  /**
   * Sends a signal to a process or, with `group`, to its whole process group. Returns false if
   * there is none.
   */
  kill(pid: number, signal: ProcessSignal | number, group: boolean): boolean
  /** Whether any process of the group is alive, not counting zombies. */
  groupAlive(pgid: number): boolean
  /**
   * Call this before you send a stop signal to the group of a recorded process. The process then counts
   * as running until all that it started have ended, or until `endRemains`. When it is gone, the orphans
   * outside its group get the signal too.
   */
  keepRemains?(record: string, signal: ProcessSignal | number): Promise<void>
  /** Resolves when a process has no children left. Those outside its group get the signal. */
  endChildren?(pid: number, signal: ProcessSignal | number): Promise<void>
  /** Kills everything that a recorded process has left behind. */
  endRemains(record: string): void
  /**
   * Kills all processes in a control group and below it. Returns true once the group is gone; until
   * then, call it again.
   */
  clearGroup(folder: string): boolean
}

export class ProcessError extends Error {
  readonly code: 'SPAWN_FAILED' | 'NOT_FOUND' | 'DENIED'
  constructor(
    code: 'SPAWN_FAILED' | 'NOT_FOUND' | 'DENIED',
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options)
    this.name = 'ProcessError'
    this.code = code
  }
}
