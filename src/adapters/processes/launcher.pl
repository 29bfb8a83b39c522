# The launcher (see launcher.ts for its requests and answers). It runs after isolation.pl and usage.pl.
# Its arguments are the number of execve(2), or 0, and folders of control groups that it may use. In
# the first one that works, each command gets a group of its own, which none of its processes can leave.
#
# A command needs one fork and one exec. Moving a process into a group blocks every fork and exit on
# the machine for a millisecond. So in version 2 it is created in its group, and in version 1 its only
# thread moves itself, which needs no such lock. This one process copies the output of all commands,
# through pipes as output-pipes.ts describes them.
#
# After a fork, each page of memory that parent or child touches costs a page fault, and these cost
# more than the system calls. So commands that arrive together are first all prepared, then forked
# one right after the other, and a child computes nothing that its parent can compute for it.
use strict;
use POSIX ();
use Fcntl;
use Errno qw(EAGAIN EEXIST EINTR ENOENT EPERM);
$0 = 'meseta-launcher';
chdir '/';
my ($input, $output, $owned, %running, @full) = ('', '', 1);
my ($cloneIntoCgroup, $clone3) = (1 << 33, 435);
my $clones = eval { pack 'Q', $cloneIntoCgroup };
my $execve = 0 + shift;
$execve = 0 if length pack('p', '') != 8;
my ($closeOnExec, $duplicate) = (02000000, 1030);
my $batchMax = 32;
my $nothing = POSIX::open('/dev/null', O_RDONLY | $closeOnExec) // die;
pipe my $woken, my $wake or die;
# Commands would inherit a signal that is ignored, as Perl does with SIGFPE, but no handler.
$SIG{FPE} = 'DEFAULT';
$SIG{PIPE} = sub { };
$SIG{CHLD} = sub { syswrite $wake, 'x' };
# An owner that does not read must not hold up the output of the commands.
fcntl STDOUT, F_SETFL, O_NONBLOCK;

sub answer { $output .= join(' ', @_) . "\n" }

sub stat_of {
  my $file = POSIX::open($_[0], O_RDONLY) // return '';
  POSIX::read($file, my $line, 2048);
  POSIX::close($file);
  return $line // '';
}

# ---- output

# The file of each pipe. Bare descriptors, because Perl flushes all of its handles at each fork and exec.
my %files;
# For those that are rotated: the path, the size limit, and the number of bytes in earlier files.
my %rotated;
# For those that get stamps: the file for them, and the time of the last one.
my %stamps;
my $pipes = '';
my $pipesMax = (POSIX::sysconf(POSIX::_SC_OPEN_MAX()) - 32) / 2 - $batchMax;

# The file, and its pipe if there can be one. Else the command gets the file, which is better than not to start.
sub open_output {
  my ($path, $pipePath, $user, $bytesMax, $isStamped) = @_;
  # An archive that the task has fetched may have put a link there, which root would give to its user.
  sysopen my $handle, $path eq '' ? '/dev/null' : $path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK, 0644 or return;
  if ((stat $handle)[3] > 1) { $! = EPERM; return }
  my @owner = $user ne '' ? (split /[:,]/, $user)[0, 1] : (stat _)[4, 5];
  # An output that nobody wants is /dev/null, which keeps its owner.
  $user eq '' or -c _ or chown @owner, $handle or return;
  fcntl $handle, F_SETFL, O_APPEND;
  my $file = 0 + (fcntl($handle, $duplicate, 3) // return);
  defined $pipePath and keys(%files) + keys(%stamps) / 2 < $pipesMax and -f _ or return [$file];
  POSIX::mkfifo($pipePath, 0600) or $! == EEXIST or return [$file];
  chmod 0666, $pipePath;
  chown @owner, $pipePath if $owner[0] != $>;
  my $pipe = POSIX::open($pipePath, O_RDWR | O_NONBLOCK | $closeOnExec) // return [$file];
  $files{$pipe} = $file;
  $rotated{$pipe} = [$path, $bytesMax, 0] if $bytesMax;
  open_stamps($pipe, $path =~ s{([^/]*)\z}{.$1.times}r) if $isStamped && has_wall_clock();
  vec($pipes, $pipe, 1) = 1;
  return [$file, $pipePath, $pipe];
}

sub open_stamps {
  my ($pipe, $path) = @_;
  my $file = POSIX::open($path, O_WRONLY | O_CREAT | O_EXCL | O_APPEND | $closeOnExec, 0644) // return;
  $stamps{$pipe} = [0 + $file, 0];
}

sub close_stamps { POSIX::close($$_[0]) for delete($stamps{ $_[0] }) // () }

# As src/runtime/output-rotation.ts describes it. It comes before its output, so no reader lacks it.
sub stamp {
  my ($pipe) = @_;
  my $nowMs = clock_ms(0);
  return if abs($nowMs - $stamps{$pipe}[1]) < 100;
  $stamps{$pipe}[1] = $nowMs;
  my $offset = POSIX::lseek($files{$pipe}, 0, POSIX::SEEK_END()) + ($rotated{$pipe} ? $rotated{$pipe}[2] : 0);
  append($stamps{$pipe}[0], sprintf "%015d %013d\n", $offset, $nowMs);
}

sub close_unpiped { POSIX::close($$_[0]) for grep { @$_ == 1 } @_ }

# As `cutMode` in src/runtime/output-rotation.ts describes it.
sub mark_cut {
  my $path = "/proc/self/fd/$_[0]";
  chmod +(stat $path)[2] & 0777 | 01000, $path;
}

# What cannot be written is dropped, or the command would wait for ever.
sub append {
  my ($file, $data) = @_;
  while (length $data) {
    my $written = POSIX::write($file, $data, length $data);
    if (defined $written) { substr $data, 0, $written, '' }
    elsif ($! != EINTR) { return mark_cut($file) }
  }
}

# One read empties a pipe.
my $data;
sub copy {
  my ($pipe) = @_;
  my $size = POSIX::read($pipe, $data, 1 << 20) // return 0;
  stamp($pipe) if $stamps{$pipe};
  my $room = $rotated{$pipe} ? $rotated{$pipe}[1] - POSIX::lseek($files{$pipe}, 0, POSIX::SEEK_END()) : $size;
  if ($size > $room) {
    # The lines that still fit.
    append($files{$pipe}, substr $data, 0, rindex($data, "\n", $room - 1) + 1, '') if $room > 0;
    if (!rotate($pipe)) { mark_cut($files{$pipe}); truncate "/proc/self/fd/$files{$pipe}", 0 }
  }
  append($files{$pipe}, $data);
  return $size;
}

# As src/runtime/output-rotation.ts describes it. False if the file cannot be replaced.
# The command owns the directory, and may put links there or in its place. So it is held open.
sub rotate {
  my ($pipe) = @_;
  my ($path, undef, $start) = @{ $rotated{$pipe} };
  my ($device, $inode, $uid, $gid, $size) = (stat "/proc/self/fd/$files{$pipe}")[0, 1, 4, 5, 7];
  return 1 if !$size;
  my ($folder, $name) = $path =~ m{(.*)/(.*)}s;
  sysopen my $directory, $folder, O_RDONLY | O_DIRECTORY or return;
  my $at = '/proc/self/fd/' . fileno $directory;
  return if "$device $inode" ne join ' ', (lstat "$at/$name")[0, 1];
  # The agent cuts the output when its disk is full.
  $start = highest($start, noted_end("$at/.$name.rotated"));
  my $end = $start + $size;
  note("$at/.$name.rotated", "$start $end pending\n");
  rename "$at/$name", "$at/$name.1" or return;
  sysopen my $next, "$at/$name", O_WRONLY | O_CREAT | O_EXCL | O_APPEND, 0644 or return;
  chown $uid, $gid, $next;
  my $file = 0 + (fcntl($next, $duplicate, 3) // return);
  POSIX::close($files{$pipe});
  ($files{$pipe}, $rotated{$pipe}[2]) = ($file, $end);
  note("$at/.$name.rotated", "$start $end\n");
  return 1 if !$stamps{$pipe};
  close_stamps($pipe);
  rename "$at/.$name.times", "$at/.$name.1.times";
  stamp($pipe) if open_stamps($pipe, "$at/.$name.times");
  return 1;
}

sub noted_end {
  sysopen my $file, $_[0], O_RDONLY | O_NOFOLLOW | O_NONBLOCK or return;
  sysread $file, my $text, 64 or return;
  return $text =~ /^\d{1,15} (\d{1,15})\b/ ? $1 : ();
}

sub note {
  my ($path, $text) = @_;
  unlink "$path.new";
  sysopen my $file, "$path.new", O_WRONLY | O_CREAT | O_EXCL, 0644 or return;
  syswrite $file, $text and rename "$path.new", $path;
}

sub close_pipes {
  my ($record, $isPiped, @outputs) = @_;
  for (grep { @$_ > 1 } @outputs) {
    my (undef, $path, $pipe) = @$_;
    copy($pipe);
    unlink $path;
    vec($pipes, $pipe, 1) = 0;
    POSIX::close($_) for $pipe, delete $files{$pipe};
    delete $rotated{$pipe};
    close_stamps($pipe);
  }
  rmdir "$record.pipes" or unlink "$record.pipes/limit" and rmdir "$record.pipes" if $isPiped;
}

# ---- control groups

my $groups;
for (map { "$_/meseta" } @ARGV) { $groups //= $_ if !defined $groups and usable($_) }

# Only groups of version 2 have that file.
sub is_unified { return -e "$_[0]/cgroup.controllers" }
my $isOwnUnified = defined $groups && is_unified($groups =~ m{(.*)/});

sub usable {
  my $group = make_group($_[0], "$$.probe") or return;
  my $pid = fork;
  POSIX::_exit(set("$group/cgroup.procs", 0) ? 0 : 1) if defined $pid && $pid == 0;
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
  my ($path, $value, $flags) = @_;
  my $file = POSIX::open($path, O_WRONLY | ($flags // 0), 0666) // return;
  my $written;
  do { $written = POSIX::write($file, $value, length $value) } until defined $written || $! != EINTR;
  POSIX::close($file);
  return $written;
}

# Says what went wrong.
sub limit {
  my ($limits, $made, @groups) = @_;
  my @files = map { [split / /, $_, 2] } split /\n/, $limits or return;
  my %seen;
  for my $group (grep { !$seen{$_}++ } (map { $$_[0] =~ m{(.*)/} } @files), @groups) {
    mkdir $group or $! == EEXIST or return "cannot make the control group $group";
    push @$made, $group;
  }
  for (@files) { set(@$_) or return "cannot write $$_[0]" }
  return;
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

# The names of a record's files match src/runtime/process-record.ts.
sub begin_all {
  my %records;
  my @commands = map { prepare(\%records, split /\0/, $_, -1) } @_;
  for my $command (grep { begin($_) } @commands) {
    my ($id, $pid, $outputs) = @$command{qw(id pid outputs)};
    close_unpiped(@$outputs);
    $running{$pid} = [@$command{qw(id record group isPiped meter)}, @$outputs];
    start_sampling($pid, $$command{meter}) if $$command{meter};
    answer($id, 'started', $pid, (fields_of($pid))[19] // 0);
  }
}

# Claims nothing yet, so that the next launcher can do the same again if this one is killed.
sub prepare {
  my ($records, $id, $directory, $record, $stdout, $stderr, $user, $into, $limits, $isPiped, $bytesMax, @variables) = @_;
  my ($measure, $cpuPath, $memoryPath) = splice @variables, 0, 3;
  my $count = shift @variables;
  my @steps = splice @variables, 0, $count;
  $count = shift @variables;
  my @arguments = splice @variables, 0, $count;
  my $command = {
    id => $id, directory => $directory, record => $record, user => $user, pid => 0, outputs => [], made => [], steps => \@steps,
    claimPath => "$record.shim", pidPath => "$record.pid",
    arguments => \@arguments, argv => pack('p*', @arguments, undef),
    variables => \@variables, envp => pack('p*', @variables, undef),
  };
  if (!-d $directory) { answer($id, 'failed', ENOENT, "working directory $directory does not exist"); return }
  # The pipes and groups of a record that is claimed are in use.
  if ($$records{$record}++ || lstat $$command{claimPath}) {
    $! = EEXIST;
    return refuse($command, "cannot claim $$command{claimPath}");
  }
  my $isStamped = $isPiped eq 'stamped';
  $isPiped &&= mkdir("$record.pipes", 0700) || $! == EEXIST;
  $$command{isPiped} = $isPiped;
  symlink $bytesMax, "$record.pipes/limit" if $isPiped && $bytesMax;
  for ([$stdout, '.pipes/stdout'], [$stderr, '.pipes/stderr']) {
    my ($path, $suffix) = @$_;
    my $output = open_output($path, $isPiped ? "$record$suffix" : undef, $user, $bytesMax, $isStamped)
      or return refuse($command, "cannot open output $path");
    push @{ $$command{outputs} }, $output;
  }
  my @into = split / /, $into;
  my $problem = limit($limits, $$command{made}, @into);
  return refuse($command, $problem) if defined $problem;
  $$command{isUnified} = @into ? is_unified($into[0]) : $isOwnUnified;
  if (!@into && defined $groups) {
    my ($name) = $record =~ m{([^/]*)$};
    $name =~ s/[^\w-]/_/g;
    $$command{ownName} = "$name.$$.$id";
    @into = "$groups/$$command{ownName}";
  }
  $$command{group} = $into[0];
  $cpuPath ||= "$into[0]/cpu.stat" if $$command{isUnified};
  $$command{meter} = {
    isDurationOnly => $measure eq 'duration', group => $into[0], cpuPath => $cpuPath, memoryPath => $memoryPath, startMs => 0,
  } if $measure;
  $$command{lineEnd} = @into ? " cgroup=$into[0]\n" : "\n";
  # Only version 1 has the first file.
  $$command{entries} = [map { ["$_/tasks", "$_/cgroup.procs"] } @into];
  return $command;
}

# Undoes the preparation.
sub refuse {
  my ($command, $why) = @_;
  answer($$command{id}, 'failed', $! + 0, "$why: $!");
  close_unpiped(@{ $$command{outputs} });
  close_pipes(@$command{qw(record isPiped)}, @{ $$command{outputs} });
  rmdir for $$command{group} // (), reverse @{ $$command{made} };
  return;
}

# For clone3(2), which touches fewer pages than Perl's fork: flags, and the descriptor of a group.
sub clone_arguments { return pack 'Q11', $_[0], 0, 0, 0, POSIX::SIGCHLD(), 0, 0, 0, 0, 0, $_[1] }
my $cloneHere = $clones && clone_arguments(0, 0);

# True if the command has a process.
sub begin {
  my ($command) = @_;
  my $claim = POSIX::open($$command{claimPath}, O_WRONLY | O_CREAT | O_EXCL | $closeOnExec, 0644)
    // return refuse($command, "cannot claim $$command{claimPath}");
  my $problem;
  if (defined $$command{ownName} && !make_group($groups, $$command{ownName})) {
    $problem = "cannot make a control group in $groups";
  }
  else {
    my $into = $clones && $$command{isUnified} && POSIX::open($$command{group}, O_RDONLY | $closeOnExec);
    my $how = $into ? clone_arguments($cloneIntoCgroup, $into) : $cloneHere;
    $$command{meter}{startMs} = now_ms() if $$command{meter};
    my $pid = $clones ? syscall $clone3, $how, length $how : -1;
    if ($pid < 0) { $clones = 0; $pid = fork }
    become($command, $claim, $clones && $into) if defined $pid && $pid == 0;
    POSIX::close($into) if $into;
    $$command{pid} = $pid or $problem = 'cannot fork';
  }
  POSIX::close($claim);
  return 1 if !defined $problem;
  refuse($command, $problem);
  # Gives the claim back.
  unlink $$command{claimPath};
  return;
}

sub become {
  my ($command, $claim, $isInFirst) = @_;
  my ($out, $err) = @{ $$command{outputs} };
  POSIX::setsid();
  # When memory runs out, the kernel must kill commands before a broker, a master or the agent.
  POSIX::write(POSIX::open('/proc/self/oom_score_adj', O_WRONLY | $closeOnExec) // -1, '1000', 4);
  POSIX::dup2($$err[0], 2);
  for (@{ $$command{entries} }) {
    if ($isInFirst) { $isInFirst = 0; next }
    my $entry = POSIX::open($$_[0], O_WRONLY | $closeOnExec) // POSIX::open($$_[1], O_WRONLY | $closeOnExec);
    $entry and POSIX::write($entry, '0', 1)
      or print STDERR 'cannot enter ', $$_[0] =~ m{(.*)/}, ": $!\n" and POSIX::_exit(126);
  }
  my $who = stat_of('/proc/self/stat');
  chop $who and $who .= $$command{lineEnd} and POSIX::write($claim, $who, length $who)
    and link $$command{claimPath}, $$command{pidPath}
    and chdir $$command{directory} or print STDERR "cannot begin: $!\n" and POSIX::_exit(126);
  POSIX::dup2($nothing, 0);
  # A pipe is opened again, because the command's writes must block.
  POSIX::dup2(@$out > 1 && POSIX::open($$out[1], O_RDWR | $closeOnExec) || $$out[0], 1);
  POSIX::dup2(@$err > 1 && POSIX::open($$err[1], O_RDWR | $closeOnExec) || $$err[0], 2);
  isolate($$command{directory}, $$command{isUnified} && $$command{group}, @{ $$command{steps} }) if @{ $$command{steps} };
  switch($$command{user}) if $$command{user} ne '';
  grant();
  my $arguments = $$command{arguments};
  # Perl's own exec needs %ENV, which is slow to fill. It remains for the search in PATH, and for scripts without #!.
  syscall $execve, $$arguments[0], $$command{argv}, $$command{envp} if $execve && index($$arguments[0], '/') >= 0;
  %ENV = map { split /=/, $_, 2 } @{ $$command{variables} };
  { no warnings; exec { $$arguments[0] } @$arguments }
  my $missing = $! == ENOENT;
  print STDERR "$$arguments[0]: $!\n";
  POSIX::_exit($missing ? 127 : 126);
}

# For good, and with exactly these groups. It never goes on as who it was.
# It reads the ids from variables, because each child would have to compile POSIX::getuid and its like.
sub switch {
  my ($uid, $gid, @groups) = split /[:,]/, $_[0];
  my %wanted = map { $_ => 1 } $gid, @groups;
  $) = join ' ', $gid, $gid, @groups;
  my %has = map { $_ => 1 } split ' ', $);
  my $is = join(' ', sort keys %has) eq join(' ', sort keys %wanted)
    && POSIX::setgid($gid) && POSIX::setuid($uid)
    && $( == $gid && $< == $uid && $> == $uid;
  $is or print STDERR "cannot become user $uid: $!\n" and POSIX::_exit(126);
}

# The ends of commands that were told to stop, by pid. Each waits for what its command has started (remains.ts).
my %stopping;
my $nextRemainsMs = 0;

sub reaped {
  my ($pid) = @_;
  my $command = $running{$pid} // return;
  return ended(@_) if !lstat "$$command[1].stopping";
  $stopping{$pid} = [@_];
  $nextRemainsMs = 0 if defined $$command[2];
}

sub end_stopped {
  return if now_ms() < $nextRemainsMs;
  my $loose;
  for my $pid (keys %stopping) {
    my (undef, $record, $group) = @{ $running{$pid} };
    next if lstat "$record.stopping"
      and defined $group ? members($group) : grep { $_ } @{ $loose //= loose_remains() }{ $pid, $record };
    ended(@{ delete $stopping{$pid} });
  }
  $nextRemainsMs = now_ms() + 20;
}

# Without control groups: the sessions that still have a process, and the paths in the variables of all processes.
sub loose_remains {
  my %found;
  opendir my $all, '/proc' or return {};
  for my $pid (grep { /^\d+$/ } readdir $all) {
    my ($state, $session) = (fields_of($pid))[0, 3];
    next if !defined $session || $state =~ /[ZX]/;
    $found{$session} = 1;
    open my $file, '<', "/proc/$pid/environ" or next;
    local $/;
    $found{$_} = 1 for (<$file> // '') =~ m{=(/[^\0]*)}g;
  }
  return \%found;
}

sub ended {
  my ($pid, $status, @waitedFor) = @_;
  my ($id, $record, $group, $isPiped, $meter, @outputs) = @{ delete $running{$pid} // return };
  kill 'KILL', -$pid;
  my @usage = $meter ? usage_of($pid, $meter, @waitedFor) : ();
  symlink $_, "$record.usage" for @usage;
  push @full, $group if defined $group && !clear($group);
  close_pipes($record, $isPiped, @outputs);
  my $signal = $status & 127;
  my $code = $signal ? 128 + $signal : $status >> 8;
  set("$record.exit", "$code\n", O_CREAT | O_TRUNC);
  answer($id, 'ended', $code, @usage);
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
  my $wait = $isTrickle ? 0.002 : @full || %stopping ? 0.02 : %running ? 0.25 : undef;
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
      my @requests;
      while (length $input >= 4) {
        my $size = unpack 'N', $input;
        last if length $input < 4 + $size;
        push @requests, substr $input, 4, $size;
        substr($input, 0, 4 + $size) = '';
      }
      begin_all(splice @requests, 0, $batchMax) while @requests;
    }
  }
  while (my @end = reap()) { reaped(@end) }
  end_stopped() if %stopping;
  take_samples();
  @full = grep { !clear($_) } @full if @full;
}
rmdir $groups if defined $groups;
