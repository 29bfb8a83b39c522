/**
 * The launcher in Perl, for `perl -e` (see `launcher.ts` for its requests and answers). Its
 * arguments are folders of control groups that it may use. In the first one that works, each
 * command gets a group of its own, which none of its processes can leave. A test checks the program
 * with `perl -c`.
 *
 * A command needs one fork and one exec. In version 2 it is created directly in its group, because
 * moving it would block every fork and exit on the machine for a millisecond. This one
 * process copies the output of all commands, through pipes as output-pipes.ts describes them.
 */
import { pipeSuffixes, suffixes } from '../../runtime/process-record.ts'

export const perlProgram = String.raw`
use strict;
use POSIX ();
use Fcntl;
use Errno qw(EAGAIN EEXIST EINTR ENOENT);
$0 = 'meseta-launcher';
chdir '/';
my ($input, $output, $owned, %running, @full) = ('', '', 1);
my ($cloneIntoCgroup, $clone3) = (1 << 33, 435);
my $clones = eval { pack 'Q', $cloneIntoCgroup };
pipe my $woken, my $wake or die;
$SIG{PIPE} = 'IGNORE';
$SIG{CHLD} = sub { syswrite $wake, 'x' };
# An owner that does not read must not hold up the output of the commands.
fcntl STDOUT, F_SETFL, O_NONBLOCK;

sub answer { $output .= join(' ', @_) . "\n" }

sub stat_of {
  open my $file, '<', "/proc/$_[0]/stat" or return '';
  return scalar <$file> // '';
}

sub out {
  my ($path) = @_;
  sysopen my $file, $path eq '' ? '/dev/null' : $path, O_WRONLY | O_CREAT | O_APPEND, 0644 or return;
  return $file;
}

# ---- output

# The file of each pipe. Bare descriptors, because Perl flushes all of its handles at each fork and exec.
my %files;
my $pipes = '';
my ($closeOnExec, $duplicate) = (02000000, 1030);
my $pipesMax = (POSIX::sysconf(POSIX::_SC_OPEN_MAX()) - 32) / 2;

# Without a pipe the command gets the file itself, which is better than not to start.
sub open_pipe {
  my ($path, $file, $user) = @_;
  keys %files < $pipesMax and -f $file or return;
  my @owner = $user ne '' ? (split /[:,]/, $user)[0, 1] : (stat _)[4, 5];
  POSIX::mkfifo($path, 0600) or return;
  chmod 0666, $path;
  chown @owner, $path if $owner[0] != $>;
  my $pipe = POSIX::open($path, O_RDWR | O_NONBLOCK | $closeOnExec) // return;
  $files{$pipe} = 0 + fcntl $file, $duplicate, 3;
  vec($pipes, $pipe, 1) = 1;
  return [$path, $pipe];
}

# One read empties a pipe. What cannot be written is dropped, or the command would wait for ever.
my $data;
sub copy {
  my ($pipe) = @_;
  my $size = POSIX::read($pipe, $data, 1 << 20) // return 0;
  while (length $data) {
    my $written = POSIX::write($files{$pipe}, $data, length $data);
    if (defined $written) { substr $data, 0, $written, '' }
    elsif ($! != EINTR) { last }
  }
  return $size;
}

sub close_pipes {
  my ($record, @pipes) = @_;
  for (grep { defined } @pipes) {
    my ($path, $pipe) = @$_;
    copy($pipe);
    unlink $path;
    vec($pipes, $pipe, 1) = 0;
    POSIX::close($_) for $pipe, delete $files{$pipe};
  }
  rmdir "$record${pipeSuffixes.directory}" if @pipes;
}

# ---- control groups

my $groups;
for (map { "$_/meseta" } @ARGV) { $groups //= $_ if !defined $groups and usable($_) }

sub usable {
  my $group = make_group($_[0], "$$.probe") or return;
  my $pid = fork;
  POSIX::_exit(enter($group) ? 0 : 1) if defined $pid && $pid == 0;
  my $entered = defined $pid && waitpid($pid, 0) == $pid && $? == 0;
  rmdir $group;
  rmdir $_[0] if !$entered;
  return $entered;
}

# Another launcher may take the parent away just now, because it was the last there.
sub make_group {
  my ($parent, $name) = @_;
  for (1 .. 5) {
    mkdir $parent;
    return "$parent/$name" if mkdir "$parent/$name" or $! == EEXIST;
    last if $! != ENOENT;
  }
  return;
}

# The end of a process may interrupt the kernel while it applies a limit. Perl's own files need twice as many calls.
sub set {
  my ($path, $value) = @_;
  my $file = POSIX::open($path, O_WRONLY) // return;
  my $written;
  do { $written = POSIX::write($file, $value, length $value) } until defined $written || $! != EINTR;
  { local $!; POSIX::close($file) }
  return $written;
}

sub enter { return set("$_[0]/cgroup.procs", 0) }

# Says what went wrong.
sub limit {
  my ($limits, @groups) = @_;
  my @files = map { [split / /, $_, 2] } split /\n/, $limits or return;
  my %made;
  for my $group (grep { !$made{$_}++ } (map { $$_[0] =~ m{(.*)/} } @files), @groups) {
    mkdir $group or $! == EEXIST or return "cannot make the control group $group: $!";
  }
  for (@files) { set(@$_) or return "cannot write $$_[0]: $!" }
  return;
}

# The new process; 0 in itself.
sub begin_in {
  my ($group) = @_;
  # Only groups of version 2 have that file.
  if (defined $group && $clones && -e "$group/cgroup.events" && sysopen my $directory, $group, O_RDONLY) {
    my $how = pack 'Q11', $cloneIntoCgroup, 0, 0, 0, POSIX::SIGCHLD(), 0, 0, 0, 0, 0, fileno $directory;
    my $pid = syscall $clone3, $how, length $how;
    return $pid if $pid >= 0;
    $clones = 0;
  }
  my $pid = fork;
  enter($group) or POSIX::_exit(126) if defined $group && defined $pid && $pid == 0;
  return $pid;
}

# True when a group is gone. What runs in it is killed and takes a moment to end.
sub clear {
  my ($group) = @_;
  return 1 if rmdir $group or $! == ENOENT;
  if (-e "$group/cgroup.kill") { set("$group/cgroup.kill", 1) }
  elsif (open my $file, '<', "$group/cgroup.procs") {
    # Else it may start new processes faster than they are killed.
    set("$group/freezer.state", 'FROZEN');
    kill 'KILL', grep { $_ > 1 } <$file>;
    set("$group/freezer.state", 'THAWED');
  }
  if (opendir my $inner, $group) {
    clear("$group/$_") for grep { !/^\./ && -d "$group/$_" } readdir $inner;
  }
  return;
}

# ---- commands

sub begin {
  my ($id, $directory, $record, $stdout, $stderr, $user, $into, $limits, $isPiped, $count, @rest) = @_;
  my @command = splice @rest, 0, $count;
  -d $directory or return answer($id, 'failed', 2, "working directory $directory does not exist");
  my $out = out($stdout) or return answer($id, 'failed', $! + 0, "cannot open output $stdout: $!");
  my $err = out($stderr) or return answer($id, 'failed', $! + 0, "cannot open output $stderr: $!");
  sysopen my $claim, "$record${suffixes.shim}", O_WRONLY | O_CREAT | O_EXCL, 0644
    or return answer($id, 'failed', $! + 0, "cannot claim $record${suffixes.shim}: $!");
  my ($group, @more) = split / /, $into;
  my @pipes;
  # Gives the claim back.
  my $refuse = sub {
    my ($error, $why) = ($! + 0, @_);
    close_pipes($record, @pipes);
    rmdir $group if defined $group;
    unlink "$record${suffixes.shim}";
    answer($id, 'failed', $error, $why);
  };
  my $problem = limit($limits, $group, @more);
  return $refuse->($problem) if defined $problem;
  if (!defined $group && defined $groups) {
    my ($name) = $record =~ m{([^/]*)$};
    $name =~ s/[^\w-]/_/g;
    $group = make_group($groups, "$name.$$.$id")
      or return $refuse->("cannot make a control group in $groups: $!");
  }
  if ($isPiped && mkdir "$record${pipeSuffixes.directory}", 0700) {
    $pipes[0] = open_pipe("$record${pipeSuffixes.stdoutPath}", $out, $user);
    $pipes[1] = open_pipe("$record${pipeSuffixes.stderrPath}", $err, $user);
  }
  # Here, because whatever the child changes costs it a copy of the page.
  %ENV = map { split /=/, $_, 2 } @rest;
  my $pid = begin_in($group);
  defined $pid or return $refuse->("cannot fork: $!");
  become($directory, $record, $claim, $out, $err, \@pipes, $group, \@more, $user, \@command) if $pid == 0;
  my @stat = split ' ', (stat_of($pid) =~ /.*\) (.*)/)[0] // '';
  $running{$pid} = [$id, $record, $group, @pipes];
  answer($id, 'started', $pid, $stat[19] // 0);
}

sub become {
  my ($directory, $record, $claim, $out, $err, $pipes, $group, $more, $user, $command) = @_;
  POSIX::setsid();
  $SIG{PIPE} = $SIG{CHLD} = 'DEFAULT';
  POSIX::dup2(fileno $err, 2);
  for (@$more) { enter($_) or print STDERR "cannot enter $_: $!\n" and POSIX::_exit(126) }
  my $who = stat_of('self');
  $who =~ s/\n/ cgroup=$group\n/ if defined $group;
  syswrite $claim, $who and link "$record${suffixes.shim}", "$record${suffixes.pid}"
    and chdir $directory or print STDERR "cannot begin: $!\n" and POSIX::_exit(126);
  POSIX::dup2(fileno $out, 1);
  for my $number (1, 2) {
    # Opened again, because the command's writes must block.
    my ($path) = @{ $$pipes[$number - 1] // next };
    POSIX::dup2(POSIX::open($path, O_RDWR | $closeOnExec) // next, $number);
  }
  switch($user, $out, $err) if $user ne '';
  open STDIN, '<', '/dev/null';
  { no warnings; exec { $$command[0] } @$command }
  my $missing = $! == ENOENT;
  print STDERR "$$command[0]: $!\n";
  POSIX::_exit($missing ? 127 : 126);
}

# For good, with exactly these groups, and with the outputs. It never goes on as who it was.
sub switch {
  my ($user, $out, $err) = @_;
  my ($uid, $gid, @groups) = split /[:,]/, $user;
  my $owns = chown($uid, $gid, $out, $err) == 2;
  my %wanted = map { $_ => 1 } $gid, @groups;
  $) = join ' ', $gid, $gid, @groups;
  my %has = map { $_ => 1 } split ' ', $);
  my $is = $owns && join(' ', sort keys %has) eq join(' ', sort keys %wanted)
    && POSIX::setgid($gid) && POSIX::setuid($uid)
    && POSIX::getgid() == $gid && POSIX::getuid() == $uid && POSIX::geteuid() == $uid;
  $is or print STDERR "cannot become user $uid: $!\n" and POSIX::_exit(126);
}

sub ended {
  my ($pid, $status) = @_;
  my ($id, $record, $group, @pipes) = @{ delete $running{$pid} // return };
  kill 'KILL', -$pid;
  push @full, $group if defined $group && !clear($group);
  close_pipes($record, @pipes);
  my $signal = $status & 127;
  my $code = $signal ? 128 + $signal : $status >> 8;
  if (open my $file, '>', "$record${suffixes.exit}") { print $file "$code\n" }
  answer($id, 'ended', $code);
}

answer('ready', defined $groups ? 'contained' : 'loose');
my $isTrickle;
while ($owned || %running || @full) {
  while (length $output) {
    my $written = syswrite STDOUT, $output;
    if (defined $written) { substr($output, 0, $written) = '' }
    elsif ($! == EAGAIN) { last }
    elsif ($! != EINTR) { $output = '' }
  }
  # After small pieces of output more may gather, so that each line does not cost a round.
  my $ready = $isTrickle ? '' : $pipes;
  my $wait = $isTrickle ? 0.002 : @full ? 0.02 : %running ? 0.25 : undef;
  $isTrickle = 0;
  vec(my $writable = '', 1, 1) = length $output ? 1 : 0;
  vec($ready, fileno $woken, 1) = 1;
  vec($ready, 0, 1) = 1 if $owned;
  # A signal may come just before the wait begins, which it then does not end.
  if (select($ready, $writable, undef, $wait) > 0) {
    my ($bits, $most) = (unpack('b*', $ready & $pipes), 0);
    while ($bits =~ /1/g) {
      # A round examines every pipe, so a busy one gets several turns.
      for (1 .. 16) {
        my $size = copy(pos($bits) - 1);
        $most = $size if $size > $most;
        last if $size < 4096;
      }
    }
    $isTrickle = $most > 0 && $most < 4096;
    sysread $woken, my $drained, 4096 if vec($ready, fileno $woken, 1);
    if ($owned && vec($ready, 0, 1)) {
      my $read = sysread STDIN, $input, 65536, length $input;
      $owned = 0 if defined $read ? $read == 0 : $! != EINTR;
      while (length $input >= 4) {
        my $size = unpack 'N', $input;
        last if length $input < 4 + $size;
        begin(split /\0/, substr($input, 4, $size), -1);
        substr($input, 0, 4 + $size) = '';
      }
    }
  }
  while ((my $pid = waitpid -1, POSIX::WNOHANG()) > 0) { ended($pid, $?) }
  @full = grep { !clear($_) } @full if @full;
}
rmdir $groups if defined $groups;
`
