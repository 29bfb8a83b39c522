# Runs a command and holds its standard streams. Node cannot open terminals, and
# would take 40 MB for each command.
#
# Its arguments are the directory of the streams (streams.ts), its owner, the size of the terminal
# (`24x80`, or empty for pipes), whether the command is a container runtime (`1` or empty), and
# the command. The owner is a process, with which
# the command ends. The command of a task has none: then output goes to the task's own files.
# The names of the command's variables begin with MESETA_COMMAND_, so that none affects Perl.
# SIGCONT says that there is new input, and that the client is still there.
use strict;
use POSIX ();
use Fcntl;
use Errno qw(EAGAIN EINTR ENOENT ESRCH);
$0 = 'meseta-session';
my ($directory, $owner, $size, $isRuntime, @command) = @ARGV;
my ($input, $closing, $status, $ending, $master, $stdin, $inner, @streams) = ('');
# Set if the client may lack some output, which must not look like a success.
my $isCutOff;
# As in streams.ts.
my ($segmentBytes, $segmentsMax) = (1_000_000, 4);
# A command whose client is silent for this long gets SIGTERM, and then SIGKILL.
my ($idleTimeoutSeconds, $graceSeconds) = (20, 3);

my $tick = POSIX::sysconf(POSIX::_SC_CLK_TCK());
sub now { return (POSIX::times())[0] / $tick }
my $seen = now();

pipe my $woken, my $wake or die "cannot make a pipe: $!\n";
unblock($_) for $woken, $wake;
$SIG{PIPE} = $SIG{HUP} = $SIG{INT} = 'IGNORE';
$SIG{CHLD} = sub { syswrite $wake, 'x' };
$SIG{CONT} = sub { $seen = now(); syswrite $wake, 'x' };

sub unblock { fcntl $_[0], F_SETFL, O_NONBLOCK | fcntl $_[0], F_GETFL, 0 }

# ---- the command

sub terminal {
  sysopen $master, '/dev/ptmx', O_RDWR | O_NOCTTY or die "this host gives no terminal: $!\n";
  my ($open, $number) = (pack('i', 0), pack 'I', 0);
  ioctl $master, 0x40045431, $open and ioctl $master, 0x80045430, $number
    or die "this host gives no terminal: $!\n";
  resize($size);
  return '/dev/pts/' . unpack 'I', $number;
}

sub resize {
  my $window = pack 'S4', split(/x/, $_[0]), 0, 0;
  ioctl $master, 0x5414, $window if defined $master;
  $inner = $window if $isRuntime;
}

# Runtimes pass on the size of their terminal, but crun only since version 1.8.7.
sub resize_inner {
  open my $file, '<', "/proc/$_[0]/task/$_[0]/children" or return;
  my ($program) = split ' ', <$file> // '' or return;
  sysopen my $terminal, "/proc/$program/fd/0", O_RDWR | O_NOCTTY or return;
  undef $inner if ioctl $terminal, 0x5414, $inner;
}

my (@theirs, $place);
if ($size ne '') {
  $place = terminal();
  $stdin = $master;
  @streams = { name => 'stdout', from => $master };
} else {
  pipe $theirs[0], $stdin or die "cannot make a pipe: $!\n";
  @theirs[1, 2] = (\*STDOUT, \*STDERR);
  for ($owner eq '' ? () : (1, 2)) {
    # Otherwise pipe() would reopen STDOUT or STDERR itself.
    undef $theirs[$_];
    pipe my $from, $theirs[$_] or die "cannot make a pipe: $!\n";
    push @streams, { name => (qw(stdin stdout stderr))[$_], from => $from };
  }
  # A command that changes its user must still be able to open them by name, as /dev/stdout.
  chmod 0666, $stdin, map { $_->{from} } @streams;
}
unblock($stdin);
$closing = 1 if $directory eq '';
warn "meseta: input and output are lost, because the task's user cannot enter the directories above the agent's work directory\n"
  if $directory ne '' && !-d $directory && $! == Errno::EACCES();

my $child = fork // die "cannot fork: $!\n";
if ($child == 0) {
  POSIX::setsid();
  $SIG{$_} = 'DEFAULT' for qw(PIPE HUP INT CHLD CONT);
  if (defined $place) {
    sysopen my $terminal, $place, O_RDWR or die "cannot open $place: $!\n";
    ioctl $terminal, 0x540E, 0;
    @theirs = ($terminal) x 3;
  }
  POSIX::dup2(fileno $theirs[$_], $_) for 0 .. 2;
  my %own;
  for (grep { /^MESETA_COMMAND_/ } keys %ENV) { $own{ substr $_, length 'MESETA_COMMAND_' } = delete $ENV{$_} }
  %ENV = (%own, %ENV);
  { no warnings; exec { $command[0] } @command }
  my $missing = $! == ENOENT;
  syswrite STDERR, "$command[0]: $!\n";
  POSIX::_exit($missing ? 127 : 126);
}
close $_ for splice @theirs, 0, 1;
close $_ for grep { fileno $_ > 2 } @theirs;
# A task may have another stop signal.
$SIG{$_} = sub { kill $_[0], -$child }
  for 'TERM', $owner eq '' ? qw(HUP INT QUIT ABRT USR1 USR2 ALRM WINCH PWR) : ();

# ---- streams

my (%known, @known);

# The first letter of a file is its kind.
sub take {
  return if length $input > 1 << 20 or !opendir(my $files, $directory);
  for my $name (sort grep { /^stdin\./ } readdir $files) {
    sysopen my $file, "$directory/$name", O_RDONLY or next;
    my $data = do { local $/; <$file> } // '';
    unlink "$directory/$name";
    if ($name =~ /^stdin\.\d+\.(\d+)$/) {
      next if $known{$1}++;
      push @known, $1;
      delete $known{shift @known} if @known > 1000;
    }
    my $kind = substr $data, 0, 1, '';
    if ($kind eq 'd') { $input .= $data }
    elsif ($kind eq 'c') { $closing = 1 }
    elsif ($kind eq 'w') { resize($data) }
    elsif ($kind eq 's') { kill $data, -$child }
    elsif ($kind eq 'e') { end() }
  }
}

sub feed {
  while (defined $stdin && length $input) {
    my $written = syswrite $stdin, $input;
    if (defined $written) { substr $input, 0, $written, '' }
    elsif ($! == EAGAIN) { return }
    elsif ($! != EINTR) { undef $stdin }
  }
  $input = '' if !defined $stdin;
  return if !$closing or !defined $stdin;
  # A terminal cannot be closed. Send Ctrl-D, as people do.
  if (defined $master) { $input = chr 4; $closing = 0; feed() }
  else { close $stdin; undef $stdin }
}

sub has_room {
  my ($stream) = @_;
  my $oldest = int(($stream->{written} // 0) / $segmentBytes) - $segmentsMax + 1;
  return $owner eq '' || $oldest < 0 || !-e "$directory/$stream->{name}.$oldest";
}

# Returns false at the end of the stream.
sub pass {
  my ($stream) = @_;
  my $read = sysread $stream->{from}, my $data, 65536;
  return $! == EINTR || $! == EAGAIN if !defined $read;
  return 0 if $read == 0;
  if ($owner eq '') {
    while (length $data) { substr $data, 0, syswrite(STDOUT, $data) // last, '' }
    return 1;
  }
  while (length $data) {
    my $written = $stream->{written} // 0;
    my $part = substr $data, 0, $segmentBytes - $written % $segmentBytes, '';
    my $name = "$directory/$stream->{name}." . int $written / $segmentBytes;
    my $file;
    my $stored = sysopen($file, $name, O_WRONLY | O_CREAT | O_APPEND, 0644) && syswrite($file, $part);
    if (($stored || 0) < length $part) { $isCutOff = 1; return 0 }
    $stream->{written} = $written + length $part;
  }
  return 1;
}

# ---- main loop

sub end {
  $ending //= now();
  kill $_, -$child for qw(HUP TERM CONT);
}

while (1) {
  take();
  feed();
  resize_inner($child) if defined $inner;
  $status //= $? if waitpid($child, POSIX::WNOHANG()) == $child;
  if ($owner ne '') {
    my $left = now() - $seen > $idleTimeoutSeconds || !kill(0, $owner) && $! == ESRCH;
    $isCutOff = 1 if $left;
    last if defined $status && $left;
    end() if $left && !defined $ending;
  }
  kill 'KILL', -$child if !defined $status && defined $ending && now() - $ending > $graceSeconds;
  my ($readable, $writable) = ('', '');
  my @free = grep { has_room($_) } @streams;
  vec($readable, fileno $_, 1) = 1 for $woken, map { $_->{from} } @free;
  vec($writable, fileno $stdin, 1) = 1 if defined $stdin && length $input;
  # Read what the command has written, but do not wait for its child processes.
  my $isLast = defined $status && @free == @streams;
  my $wait = $isLast ? 0 : $owner ne '' || defined $ending ? 0.5 : undef;
  my $found = select $readable, $writable, undef, $wait;
  next if $found < 0;
  sysread $woken, my $signs, 4096 if vec $readable, fileno $woken, 1;
  my @ready = grep { vec $readable, fileno $_->{from}, 1 } @free;
  last if $isLast && !@ready;
  my %over = map { $_ => 1 } grep { !pass($_) } @ready;
  @streams = grep { !$over{$_} } @streams;
}
# EX_IOERR in sysexits.h.
exit 74 if $isCutOff && $status == 0;
exit($status & 127 ? 128 + ($status & 127) : $status >> 8);
