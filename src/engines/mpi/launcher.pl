# The program that each task of `meseta mpi` runs. It is in Perl, which every host of a cluster
# has. MPI's own launcher starts one daemon on each host, normally through ssh. Here task 0 runs
# that launcher, which prints each daemon's command instead, and passes the command to the task on
# that host, over an authenticated connection that the task opened.
#
# task 0   mpirun or mpiexec  --command of daemon n-->  task n   runs it
#                             <--its error messages--
#
# The tasks share no files. To MPI they are hosts called mesetatask0, mesetatask1, ..., names that
# no real host has. When a connection ends, the tasks at both ends do.
use strict; use warnings; use IO::Socket::INET; use IO::Select; use Cwd;
use Socket qw(inet_ntoa SOL_SOCKET SO_KEEPALIVE IPPROTO_TCP TCP_KEEPIDLE TCP_KEEPINTVL TCP_KEEPCNT);
$| = 1;
my ($index, $count, $secret, $ranks, $per) = @ENV{qw(MESETA_INDEX MESETA_COUNT MPI_SECRET MPI_RANKS MPI_PER_TASK)};
delete $ENV{MPI_SECRET};
my @hosts = split /,/, $ENV{MESETA_HOSTS};
my ($master, $port) = $ENV{MESETA_MASTER} =~ /^(.*):(\d+)$/;
# The variables of the ranks come with a prefix, so that none has affected Perl or the lines above.
my %own;
for (grep { /^MESETA_COMMAND_/ } keys %ENV) { $own{ substr $_, length 'MESETA_COMMAND_' } = delete $ENV{$_} }
%ENV = (%ENV, %own);
# Other shells drop the functions that bash exports.
my $shell = (grep { /^BASH_FUNC_/ } keys %ENV) && -x '/bin/bash' ? '/bin/bash' : '/bin/sh';
my $sandbox = getcwd(); my %children;
$SIG{TERM} = $SIG{INT} = sub { finish(143) };
$SIG{__DIE__} = sub { return if $^S // 1; print STDERR @_; finish(1) };

sub finish { my ($code) = @_; kill 'TERM', keys %children; exit $code }
sub start { # Daemons of one machine must not share a temporary directory.
  my ($temporary, $output, @command) = @_;
  my $pid = fork // die "fork: $!";
  return $children{$pid} = $pid if $pid;
  mkdir($ENV{TMPDIR} = "$sandbox/$temporary");
  open STDIN, '<', '/dev/null';
  open STDOUT, '>&', $output if $output;
  exec @command or exit 127;
}
sub daemon { # Takes the addresses over which the tasks reach each other, and the command.
  my ($addresses, $command) = split / /, $_[0], 2;
  # For a user whose shell is sh or ksh, Open MPI adds a subshell that reads .profile.
  $command =~ s/^\s*\( test ! -r [^;]*;(.*)\)\s*$/$1/;
  local %ENV = %ENV;
  avoid_bridges(split /,/, $addresses) if $addresses;
  start("tmp$index", undef, $shell, '-c', "exec $command");
}
sub avoid_bridges { # MPI uses every interface, and hangs or fails on those that lead only to containers.
  my %used = map { $_ => 1 } @_; my $socket = IO::Socket::INET->new(Proto => 'udp'); my $SIOCGIFADDR = 0x8915;
  my (@bridges, @others);
  for my $name (map { m{([^/]+)$} } glob '/sys/class/net/*') {
    my $request = pack 'Z40', $name;
    next if $name eq 'lo' || !ioctl $socket, $SIOCGIFADDR, $request;
    my $is_local = -d "/sys/class/net/$name/bridge" && !$used{inet_ntoa(substr $request, 20, 4)};
    push @{$is_local ? \@bridges : \@others}, $name;
  }
  return unless @bridges;
  # MPICH talks through UCX, which has no list of exceptions. What the user or the site chose stays.
  my @fast = map { m{([^/]+)/ports/(\d+)$} && "$1:$2" } glob '/sys/class/infiniband/*/ports/*';
  $ENV{UCX_NET_DEVICES} //= join ',', @fast, @others if @others && qx(cat /etc/ucx/ucx.conf 2>/dev/null) !~ /^UCX_NET_DEVICES/m;
  return if grep { /^btl_tcp_if_/ } @ARGV;
  return if qx(ompi_info --parsable --level 9 --param btl tcp 2>/dev/null) =~ /btl_tcp_if_\w+:source:(?!default)/;
  $ENV{OMPI_MCA_btl_tcp_if_exclude} = join ',', 'lo', @bridges;
}
sub reap { # Process id and status of a child that has ended, if any.
  my $pid = waitpid -1, 1;
  return if $pid <= 0;
  delete $children{$pid};
  return ($pid, $? & 127 ? 128 + ($? & 127) : $? >> 8);
}
sub watch { # A host that loses power closes no connections. This notices it within 30 s.
  my ($socket) = @_;
  setsockopt $socket, SOL_SOCKET, SO_KEEPALIVE, 1;
  setsockopt $socket, IPPROTO_TCP, $_->[0], $_->[1] for [TCP_KEEPIDLE, 5], [TCP_KEEPINTVL, 5], [TCP_KEEPCNT, 5];
}
sub enter {
  my $directory = $ENV{MPI_DIRECTORY} // return;
  chdir $directory or die "$directory, where the ranks run, cannot be entered on $hosts[$index]: $!\n";
}
sub kind { # Under the launcher of another MPI, each rank would silently run alone.
  my $is_hidden;
  for my $word (@ARGV) { # The program may stand behind a tool such as valgrind.
    my ($program) = grep { -f && -x } $word =~ m{/} ? $word : map { "$_/$word" } split /:/, $ENV{PATH};
    local $ENV{MPI_PROGRAM} = $program // next;
    # Python loads MPI only when it runs.
    my $question = 'import mpi4py; mpi4py.rc.initialize = False; from mpi4py import MPI; print(MPI.Get_library_version())';
    my $answer = $program =~ m{/python[\d.]*$} ? qx("\$MPI_PROGRAM" -c '$question' 2>/dev/null) : qx(ldd "\$MPI_PROGRAM" 2>/dev/null);
    return 'mpich' if $answer =~ /libmpich|^MPICH/;
    return 'openmpi' if $answer =~ /libmpi\.|^Open MPI/;
    $is_hidden ||= -T $program || $program =~ m{/(ba|da|k|z)?sh$};
  }
  print STDERR "warning: a script hides which MPI it needs, so it gets Open MPI. Choose with -e MPI_KIND=openmpi or -e MPI_KIND=mpich.\n"
    if $is_hidden && grep { -x "$_/mpiexec.hydra" } split /:/, $ENV{PATH};
  return 'openmpi';
}
sub found { # By its name alone: called by its path, mpirun sets the PATH of its daemons.
  for my $name (@_) { for (split /:/, $ENV{PATH}) { return $name if -x "$_/$name" } }
  die "$_[0] is not installed on $hosts[$index]\n";
}

if ($index > 0) {
  # Agents of one machine may have names that nobody resolves.
  my $address = gethostbyname($master) ? $master : '127.0.0.1';
  my $socket;
  for (1 .. 300) {
    $socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => $port, Timeout => 5) and last;
    select undef, undef, undef, 0.2;
  }
  die "task 0 cannot be reached at $master:$port\n" unless $socket;
  watch($socket);
  print $socket "$secret $index\n";
  open my $errors, '>&', STDERR; open STDERR, '>&', $socket;
  while (1) {
    if (IO::Select->new($socket)->can_read(0.1)) {
      $! = 0; my $line = <$socket>;
      if (!defined $line) {
        finish(0) unless $!{ETIMEDOUT} || $!{EHOSTUNREACH};
        print $errors "lost task 0 on $master: $!\n"; finish(1);
      }
      enter(); daemon($line);
    }
    my (undef, $status) = reap();
    die "the MPI daemon on $hosts[$index] ended with $status\n" if $status && $status == 127;
    exit $status if $status;
  }
}

my $server = IO::Socket::INET->new(LocalPort => $port, Listen => 128, ReuseAddr => 1) or die "port $port of $hosts[0]: $!\n";
my %tasks; my $waited = 0;
while (keys %tasks < $count - 1) {
  my $missing = join ', ', map { $hosts[$_] } grep { !$tasks{$_} } 1 .. $count - 1;
  die "no task connected from $missing. Agents must resolve $master and reach it on port $port.\n" if $waited > 60;
  IO::Select->new($server)->can_read(1) or ++$waited and next;
  my $task = $server->accept or next;
  my $line = IO::Select->new($task)->can_read(5) ? <$task> : '';
  if (($line // '') =~ /^\Q$secret\E (\d+)$/) { $tasks{$1} = $task; watch($task) } else { close $task }
}
close $server;
# Empty if all tasks are on this machine.
my $far = join ',', map { $_->peerhost, $_->sockhost } grep { $_->peerhost ne $_->sockhost && $_->peerhost !~ /^127\./ } values %tasks;

enter();
my ($program) = @ARGV;
if ($program !~ m{^-|/} && !grep { -x "$_/$program" } '.', split /:/, $ENV{PATH}) {
  print STDERR "$program is not in the PATH of the ranks on $hosts[0]. Give its path, or pass your own PATH with --inherit-env.\n";
  finish(127);
}
my $kind = $ENV{MPI_KIND} || kind();
# To both launchers, a colon separates two programs.
@ARGV = ($shell, '-c', join ' ', 'exec', map { "'" . s/'/'\\''/gr . "'" } @ARGV) if $program !~ /^-/ && grep { $_ eq ':' } @ARGV;
my @labels = map { "mesetatask$_" } 0 .. $count - 1; my @command;
# Each rank stays in the directory of its task. Both launchers would turn "." into task 0's, which may be closed to it.
my $here = '/proc/self/cwd';
if ($kind eq 'mpich') {
  @command = (found('mpiexec.hydra', 'mpiexec.mpich', 'mpiexec'), '-launcher', 'manual',
    '-hosts', join(',', @labels), '-n', $ranks, '-ppn', $per,
    # Ranks get the variables of their own task: task 0's variables name its sandbox.
    '-genvnone', '-wdir', $here, $far ? ('-localhost', $master) : ('-iface', 'lo'));
} else {
  open my $list, '>', "$sandbox/hosts"; print $list "$_ slots=$per\n" for @labels; close $list;
  $ENV{OMPI_ALLOW_RUN_AS_ROOT} = $ENV{OMPI_ALLOW_RUN_AS_ROOT_CONFIRM} = 1;
  @command = (found('mpirun.openmpi', 'mpirun'), '--bind-to', 'none', '--hostfile', "$sandbox/hosts", '-np', $ranks,
    # Every daemon checks that this replacement for ssh exists on its own host.
    '--mca', 'plm', 'rsh', '--mca', 'plm_rsh_agent', 'echo MESETA_LAUNCH', '--mca', 'plm_rsh_no_tree_spawn', 1, '--leave-session-attached',
    '--wdir', $here, '--mca', 'orte_fork_agent', 'env -u PWD',
    $far ? () : ('--mca', 'btl', 'tcp,self', '--mca', 'btl_tcp_if_include', 'lo', '--mca', 'oob_tcp_if_include', 'lo'));
}
pipe my $out, my $in;
my $main = start('tmp', $in, @command, @ARGV);
close $in;

my %launched; my $announcing = $kind eq 'mpich';
sub relay { # A line from mpirun or mpiexec. Once all daemons run, it is the program's.
  my ($line) = @_;
  if ($announcing && $line =~ /^HYDRA_LAUNCH_END/) { $announcing = 0; return }
  my ($number, $command) = $announcing ? (scalar keys %launched, $line =~ /^HYDRA_LAUNCH: (.*)/) : $line =~ /^MESETA_LAUNCH mesetatask(\d+) (.*)/;
  if (!defined $command || $number >= $count || $launched{$number}++) { print $line }
  elsif ($number) { print {$tasks{$number}} "$far $command\n" }
  else { daemon("$far $command") }
}
my $select = IO::Select->new($out, values %tasks); my ($text, $status) = ('');
until (defined $status && !$select->exists($out)) {
  select undef, undef, undef, 0.05 unless $select->count;
  for my $source ($select->can_read(0.05)) {
    my $length = sysread $source, my $chunk, 65536;
    $select->remove($source) unless $length;
    if ($source == $out) {
      $text .= $chunk // '';
      relay("$1") while $text =~ s/^([^\n]*\n)// || (!$length && $text =~ s/^(.+)//s);
    } elsif ($length) { print STDERR $chunk }
    elsif (!defined $length) {
      my ($number) = grep { $tasks{$_} == $source } keys %tasks;
      die "lost task $number on $hosts[$number]: $!\n";
    }
  }
  while (my ($pid, $code) = reap()) { $status = $code if $pid == $main }
}
finish($status);
