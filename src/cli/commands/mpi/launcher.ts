/**
 * The program that each task of `meseta mpi` runs. It is in Perl, which every host of a cluster
 * has. MPI's own launcher starts one daemon on each host, normally through ssh. Here task 0 runs
 * that launcher, and passes each daemon's command to the task on its host, over an authenticated
 * connection that the task opened.
 *
 * task 0   mpirun or mpiexec  --command of daemon n-->  task n   runs it
 *
 * Hosts are called node0, node1, ...: mere labels for MPI. A task whose connection ends, ends its
 * daemon.
 */
export const mpiLauncher = String.raw`
use strict; use warnings; use IO::Socket::INET; use IO::Select; use Cwd;
$| = 1;
my ($index, $count, $secret, $ranks, $per) = @ENV{qw(MESETA_INDEX MESETA_COUNT MPI_SECRET MPI_RANKS MPI_PER_TASK)};
delete $ENV{MPI_SECRET};
my @hosts = split /,/, $ENV{MESETA_HOSTS};
my ($master, $port) = $ENV{MESETA_MASTER} =~ /^(.*):(\d+)$/;
# Agents of one machine may have names that nobody resolves.
my $near = !grep { $_ ne $hosts[0] && gethostbyname($_) } @hosts;
my $dir = getcwd(); my %daemons;
$SIG{TERM} = $SIG{INT} = sub { finish(143) };

sub finish { my ($code) = @_; kill 'TERM', keys %daemons; exit $code }
sub daemon {
  my ($number, $command) = @_;
  my $pid = fork // die "fork: $!";
  if ($pid) { $daemons{$pid} = $number; return }
  # Daemons of one machine must not share it.
  $ENV{TMPDIR} = "$dir/tmp$number"; mkdir $ENV{TMPDIR};
  open STDIN, '<', '/dev/null';
  exec '/bin/sh', '-c', "exec $command" or exit 127;
}
sub ended { # Status of a daemon that has ended, or undef.
  my $pid = waitpid -1, 1;
  return undef if $pid <= 0;
  delete $daemons{$pid};
  return $? & 127 ? 128 + ($? & 127) : $? >> 8;
}

if ($index > 0) {
  my $socket;
  for (1 .. 300) {
    $socket = IO::Socket::INET->new(PeerAddr => $near ? '127.0.0.1' : $master, PeerPort => $port, Timeout => 5) and last;
    select undef, undef, undef, 0.2;
  }
  die "task 0 cannot be reached at $master:$port\n" unless $socket;
  print $socket "$secret $index\n";
  my $select = IO::Select->new($socket);
  while (1) {
    if ($select->can_read(0.1)) {
      my $line = <$socket>;
      finish(0) unless defined $line;   # Task 0 has ended, and with it all.
      chomp $line; daemon($index, $line);
    }
    my $status = ended();
    exit $status if defined $status && $status;
  }
}

my $server = IO::Socket::INET->new(LocalPort => $port, Listen => 128, ReuseAddr => 1) or die "port $port: $!\n";
my %tasks; my $until = time + 60;
while (keys %tasks < $count - 1) {
  die "only " . (1 + keys %tasks) . " of $count tasks came\n" if time > $until;
  IO::Select->new($server)->can_read(1) or next;
  my $task = $server->accept or next;
  my $line = IO::Select->new($task)->can_read(5) ? <$task> : '';
  if (($line // '') =~ /^\Q$secret\E (\d+)$/) { $task->autoflush(1); $tasks{$1} = $task } else { close $task }
}
sub hand { my ($number, $command) = @_; if ($number) { print {$tasks{$number}} "$command\n" } else { daemon(0, $command) } }

if (defined $ENV{MPI_DIRECTORY}) { chdir $ENV{MPI_DIRECTORY} or die "$ENV{MPI_DIRECTORY}, where $ARGV[0] is, cannot be entered on $hosts[0]: $!\n" }
my ($program) = grep { -x } map { "$_/$ARGV[0]" } $ARGV[0] =~ m{/} ? '' : split /:/, $ENV{PATH};
$program = $ARGV[0] if $ARGV[0] =~ m{/};
my $kind = $ENV{MPI_KIND} || (($program && qx(ldd "$program" 2>/dev/null)) =~ /libmpich/ ? 'mpich' : 'openmpi');
my $loopback = $near ? 1 : 0; my @command; my $mail = "$dir/mail";
mkdir $mail;
if ($kind eq 'mpich') {
  my $hosts = join ',', map { "node$_" } 0 .. $count - 1;
  @command = (found('mpiexec.hydra', 'mpiexec.mpich', 'mpiexec'), '-launcher', 'manual', ($loopback ? ('-iface', 'lo') : ()),
    '-hosts', $hosts, '-n', $ranks, '-ppn', $per, @ARGV);
} else {
  open my $list, '>', "$dir/hosts"; print $list "node$_ slots=$per\n" for 0 .. $count - 1; close $list;
  open my $agent, '>', "$dir/hand-over";
  print $agent "#!/bin/sh\nhost=\$1; shift\nprintf '%s\\n' \"\$*\" > '$mail/.'\$host && mv '$mail/.'\$host '$mail/'\$host\n";
  close $agent; chmod 0700, "$dir/hand-over";
  $ENV{OMPI_ALLOW_RUN_AS_ROOT} = $ENV{OMPI_ALLOW_RUN_AS_ROOT_CONFIRM} = 1;
  @command = (found('mpirun.openmpi', 'mpirun'), '--bind-to', 'none', '--hostfile', "$dir/hosts", '-np', $ranks,
    '--mca', 'plm', 'rsh', '--mca', 'plm_rsh_agent', "$dir/hand-over", '--mca', 'plm_rsh_no_tree_spawn', 1, '--leave-session-attached',
    ($loopback ? ('--mca', 'btl', 'tcp,self', '--mca', 'btl_tcp_if_include', 'lo', '--mca', 'oob_tcp_if_include', 'lo') : ()), @ARGV);
}
sub found { # By its name alone: called by its path, mpirun sets the PATH of its daemons.
  for my $name (@_) { for (split /:/, $ENV{PATH}) { return $name if -x "$_/$name" } }
  die "$_[0] is not installed on $hosts[0]\n";
}
mkdir "$dir/tmp"; $ENV{TMPDIR} = "$dir/tmp";
pipe my $out, my $in; my $main = fork // die "fork: $!";
if (!$main) { open STDOUT, '>&', $in; open STDIN, '<', '/dev/null'; close $out; exec @command or exit 127 }
close $in; $daemons{$main} = 'main';
my $select = IO::Select->new($out); my $launched = 0; my ($text, $open, $status) = ('', 1);
while (1) {
  for my $path (glob "$mail/node*") {
    my ($number) = $path =~ /(\d+)$/; open my $file, '<', $path; my $line = <$file>; close $file; unlink $path;
    chomp $line; hand($number, $line);
  }
  if ($open && $select->can_read(0.05)) {
    $open = sysread $out, $text, 65536, length $text;
    while ($text =~ s/^([^\n]*\n)// || (!$open && $text =~ s/^(.+)//s)) {
      my $line = $1;
      if ($line =~ /^HYDRA_LAUNCH: (.*)/) { hand($launched++, $1) } elsif ($line !~ /^HYDRA_LAUNCH_END/) { print $line }
    }
  } elsif (!$open) { select undef, undef, undef, 0.05 }
  while ((my $pid = waitpid -1, 1) > 0) {
    my $code = $? & 127 ? 128 + ($? & 127) : $? >> 8;
    delete $daemons{$pid}; $status = $code if $pid == $main;
  }
  finish($status) if defined $status && !$open;
}
`
