# perl reaper.pl GRACE_SECONDS COMMAND...: runs a command, and ends every process that it leaves behind.
#
# As a child subreaper (prctl(2)), this process becomes the parent of each orphan below it. So it also
# finds daemons and containers, which have another session, environment and control group. That needs
# no privilege. It is Perl, because Node can neither make the call nor wait for adopted children.
#
# The clean-up begins when the command ends, when this process gets a signal, or when its parent dies.
# Each child gets SIGTERM, and SIGKILL after the grace period. Then this process ends as the command did.
use strict;
use POSIX ();

my ($grace, @command) = @ARGV;
my ($setParentDeathSignal, $setChildSubreaper) = (1, 36);
my %prctlOf = (x86_64 => 157, aarch64 => 167, riscv64 => 167, ppc64le => 171, s390x => 172, armv7l => 172, i686 => 172);
my @signals = qw(HUP INT TERM);
# A process that waits for a frozen disk outlives SIGKILL.
my $killSecondsMax = 30;
my ($pid, $status);

sub become_command {
  exec { $command[0] } @command;
  warn "cannot run $command[0]: $!\n";
  POSIX::_exit(127);
}

sub children {
  return grep {
    my $stat;
    # The name of a program may hold brackets and line breaks.
    open($stat, '<', "/proc/$_/stat") && join('', <$stat>) =~ /.*\) \S (\d+)/s && $1 == $$;
  } map { m{(\d+)$} } glob '/proc/[0-9]*';
}

# Collects the children that have ended, and returns whether any is left.
sub has_children {
  while (my $ended = waitpid -1, POSIX::WNOHANG()) {
    return 0 if $ended < 0;
    $status = $? if $ended == $pid;
  }
  return 1;
}

# Signals each child once, also those that are adopted meanwhile.
sub end_children {
  my ($signal, $seconds) = @_;
  my ($deadline, %signalled) = (time + $seconds);
  while (has_children() && time <= $deadline) {
    my @new = grep { !$signalled{$_}++ } children();
    kill $_, @new for $signal, 'CONT';
    select undef, undef, undef, 0.05;
  }
}

sub finish {
  $SIG{$_} = 'IGNORE' for @signals;
  end_children('TERM', $grace);
  end_children('KILL', $killSecondsMax);
  die "cannot end these processes: @{[children()]}\n" if has_children();
  $SIG{$_} = 'DEFAULT' for @signals;
  kill $status & 127, $$ if $status & 127;
  POSIX::_exit($status & 127 ? 128 + ($status & 127) : $status >> 8);
}

become_command() if $^O ne 'linux';
my $machine = (POSIX::uname())[4];
my $prctl = $prctlOf{$machine} // die "add the number of prctl on $machine to $0\n";
syscall($prctl, $setChildSubreaper, 1, 0, 0, 0) == 0 or die "cannot adopt orphans: $!\n";
syscall($prctl, $setParentDeathSignal, POSIX::SIGTERM(), 0, 0, 0) == 0 or die "cannot watch the parent: $!\n";

$SIG{$_} = \&finish for @signals;
$pid = fork // die "cannot fork: $!\n";
become_command() if $pid == 0;
until (defined $status) {
  $status = $? if wait == $pid;
}
finish();
