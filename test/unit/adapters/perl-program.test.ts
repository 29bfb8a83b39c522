/** The launcher's program in Perl, by Perl's own eyes. */
import { spawnSync } from 'node:child_process'
import { isolationProgram, launcherProgram, usageProgram } from '../../../src/base/perl-programs.ts'
import { pipeSuffixes, suffixes } from '../../../src/runtime/process-record.ts'
import { programProblem } from '../../support/needs.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('launcher in Perl')
const withPerl = test.skipIf(programProblem('perl'))

withPerl('its parts compile together without a warning', () => {
  const { stderr } = spawnSync(
    'perl',
    ['-wc', '-e', isolationProgram + usageProgram + launcherProgram],
    {
      encoding: 'utf8',
    },
  )
  assert.is(stderr, '-e syntax OK\n')
})

test('it names the files of a record as their readers do', () => {
  for (const suffix of [
    suffixes.shim,
    suffixes.pid,
    suffixes.exit,
    suffixes.usage,
    pipeSuffixes.directory,
  ])
    assert.ok(launcherProgram.includes(`"$record${suffix}"`), suffix)
  for (const suffix of [pipeSuffixes.stdoutPath, pipeSuffixes.stderrPath])
    assert.ok(launcherProgram.includes(`'${suffix}'`), suffix)
})

/**
 * A full pipe blocks a write until the reader wakes up, and alarms interrupt it in the meantime. They repeat by
 * themselves, because Perl defers one that comes just before the write until another interrupts it.
 */
const interruptedWrite = String.raw`
pipe my $reader, my $writer or die;
my $flags = fcntl $writer, F_GETFL, 0;
fcntl $writer, F_SETFL, $flags | O_NONBLOCK;
1 while syswrite $writer, 'x' x 4096;
fcntl $writer, F_SETFL, $flags;
my $alarms = 0;
$SIG{ALRM} = sub { return if $alarms == 3 || ++$alarms < 3; Time::HiRes::ualarm(0); sysread $reader, my $_drained, 65536 };
Time::HiRes::ualarm(1000, 1000);
my $written = set("/dev/fd/" . fileno $writer, 'limit');
print "$alarms alarms, $written bytes\n";
`

withPerl('a signal does not prevent that a limit is set', () => {
  const set = /^sub set \{.*?^\}/ms.exec(launcherProgram)?.[0] ?? ''
  const program = `use strict; use POSIX (); use Fcntl; use Errno 'EINTR'; use Time::HiRes; ${set} ${interruptedWrite}`
  const { stdout, stderr } = spawnSync('perl', ['-e', program], { encoding: 'utf8' })
  assert.is(stdout, '3 alarms, 5 bytes\n', stderr)
})

test.run()
