/**
 * Control groups without an agent: a small program makes the same groups as an agent for a task with
 * limits, writes the same files, runs `true` in them and removes them, over and over.
 */
import { spawn } from 'node:child_process'
import { openTree } from '../../actors/containers/host/cgroup-tree.ts'
import { limitsConfigOf } from '../../actors/containers/isolators/limits.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { systemClock, systemPorts } from '../../src/adapters/index.ts'
import { memoryBroker } from '../../src/adapters/memory/memory-broker.ts'

/** Arguments: how many at a time, groups, the file to join them by, files with their content; ID stands for a new name. */
const program = String.raw`
use strict;
my ($workers, $groups, $entry, $files) = @ARGV;
my $parent = $$;
sub set { my ($path, $text) = @_; open my $file, '>', $path or die "$path: $!"; 1 until syswrite $file, $text }
for my $worker (1 .. $workers) {
  next if fork;
  for (my $number = 0; getppid == $parent; $number++) {
    my $id = "bare-$$-$number";
    my @groups = map { s/ID/$id/r } split /\n/, $groups;
    mkdir $_ or die "$_: $!" for @groups;
    for (split /\n/, $files) { my ($path, $text) = split / /, s/ID/$id/r, 2; set($path, $text) }
    my $pid = fork;
    if ($pid == 0) { set("$_/$entry", 0) for @groups; exec 'true' }
    waitpid $pid, 0;
    for (reverse @groups) { select undef, undef, undef, 0.001 until rmdir }
    syswrite STDOUT, 'x';
  }
  exit;
}
sleep 600;
`

/** @param ended called for each that has ended. Returns how to stop it. */
export async function bareLimits(
  task: {
    readonly resources: readonly Resource[]
    readonly limits: NonNullable<TaskInfo['limits']>
  },
  inFlight: number,
  ended: () => void,
): Promise<() => void> {
  const transport = memoryBroker({ clock: systemClock }).transport('bare')
  const ports = systemPorts({ transport, log: { level: 'fatal' } })
  const tree = await openTree(['cpu', 'memory', 'pids'], ports, false)
  ports.processes.close()
  if (!tree.ok) throw new Error(tree.error)
  const always = { cpu: false, cap: false, memory: false, processes: 0 }
  const part = limitsConfigOf({ tree: tree.value, ...always }, task.resources, 'ID', task.limits)
  if (part === undefined) throw new Error('there is nothing to limit')
  const files = part.files.map((file) => file.join(' ')).join('\n')
  // As the launcher does: in version 1, a thread that moves itself needs no global lock.
  const entry = tree.value.version === 1 ? 'tasks' : 'cgroup.procs'
  const args = ['-e', program, String(inFlight), part.groups.join('\n'), entry, files]
  const child = spawn('perl', args, { stdio: ['ignore', 'pipe', 'inherit'] })
  child.stdout.on('data', (data: Buffer) => {
    for (const _ of data) ended()
  })
  return () => child.kill()
}
