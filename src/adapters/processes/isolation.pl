# The part of the launcher that gives a command its namespaces, mounts and rights. It makes the system
# calls itself, so root runs no program from among the mounts of a task, and the task's variables are
# never on a command line, where all users could read them.
#
# It takes the first argument: the numbers of its system calls. `isolate` gets a list of steps, each
# a name and a fixed number of words (perl-isolation.ts).
use strict;
use POSIX ();
use Fcntl;
use Errno qw(EACCES EBUSY EINTR EINVAL ENOENT ENOTSUP EPERM);
my ($mount, $unshare, $setns, $prctl, $capget, $capset, $prlimit, $mknodat, $bpf, $ioctl, $ppoll) = split /,/, shift;
my $O_CLOEXEC = 02000000;
my ($bind, $recursive, $remount, $slave) = (0x1000, 0x4000, 0x20, 0x80000);
my %mountFlags = (ro => 1, nosuid => 2, nodev => 4, noexec => 8, nosymfollow => 0x100, noatime => 0x400, nodiratime => 0x800);
my ($pathOnly, $kept, $workPath, $workInode, $self, $work, $unifiedGroup, @sources) = 010000000 | $O_CLOEXEC;

# Copies its arguments, because Perl passes no constant text to the kernel.
sub call { my ($number, @arguments) = @_; return syscall($number, @arguments) >= 0 }

sub give_up {
  my ($what, $status) = @_;
  print STDERR "cannot $what: $!\n";
  POSIX::_exit($status // 126);
}

# Whether a mount on a directory above it hides it, so that no path leads to it.
sub is_covered {
  my ($id, $byId, $places) = @_;
  my ($parent, $path) = @{ $byId->{$id} // return 0 };
  while ($path =~ s{(?<=.)/[^/]*\z}{}s) { return 1 if $places->{"$parent $path"} }
  return $parent != $id && is_covered($parent, $byId, $places);
}

sub flags_of { my $flags = 0; $flags |= $mountFlags{$_} // 0 for split /,/, $_[0]; return $flags }

# Adds ro or nodev to all mounts at a place and below it. It runs in /proc/self.
sub restrict {
  my ($target, $added) = ($_[0], flags_of($_[1]));
  # mount_setattr(2), since Linux 5.12. It has one number everywhere, and mount(2)'s values for these two flags.
  return 1 if call(442, -100, $target, 0x8000, pack('Q4', $added, 0, 0, 0), 32);
  my $place = POSIX::open($target, $pathOnly) // return;
  my $top = readlink("fd/$place") // return;
  open my $mounts, '<', 'mountinfo' or return;
  my (%byId, %places);
  for (my @lines = <$mounts>) {
    my ($id, $parent, $path, $options) = (split / /)[0, 1, 4, 5];
    # The kernel writes blanks as \040.
    $path =~ s/\\([0-7]{3})/chr oct $1/ge;
    next if index("$path/", "$top/") != 0;
    ($byId{$id}, $places{"$parent $path"}) = ([$parent, $path, $options], 1);
  }
  for my $id (keys %byId) {
    my (undef, $path, $options) = @{ $byId{$id} };
    # Another mount may also lie right on top of it.
    next if $places{"$id $path"} || is_covered($id, \%byId, \%places);
    call($mount, 0, $path, 0, $remount | $bind | $added | flags_of($options), 0) or return;
  }
  return 1;
}

# Fills an empty directory with the entries of one in /dev, except those in %$hidden. Devices at the top are
# made anew, because the kernel looks for pts beside ptmx, and so are those in %$granted, which get another mode.
# Mounts show the rest, and so follow the host.
sub copy_devices {
  my ($from, $to, $hidden, $granted) = @_;
  opendir my $entries, $from or return;
  my $devices = (stat $from)[0];
  for my $name (grep { !/^\.\.?\z/ && !$$hidden{"$from/$_"} } readdir $entries) {
    my ($old, $new) = ("$from/$name", "$to/$name");
    my ($fileSystem, $mode, $uid, $gid, $number) = (lstat $old)[0, 2, 4, 5, 6] or next;
    $mode |= 0666 if $$granted{$old};
    my $isMade;
    if (-l _) {
      $isMade = symlink readlink($old), $new;
    } elsif (-d _ and grep { index($_, "$old/") == 0 } keys %$hidden, keys %$granted) {
      $isMade = mkdir($new) && chmod($mode & 07777, $new) && copy_devices($old, $new, $hidden, $granted);
    } elsif (($from eq '/dev' || $$granted{$old}) && $fileSystem == $devices && (-c _ || -b _) && call($mknodat, -100, $new, $mode, $number)) {
      $isMade = chown($uid, $gid, $new) && chmod($mode & 07777, $new);
    } else {
      $isMade = (-d _ ? mkdir $new : open my $file, '>', $new) && call($mount, $old, $new, 0, $bind | $recursive, 0);
    }
    # A device may be removed meanwhile.
    $isMade or $! == ENOENT or return;
  }
  return 1;
}

# Covers a closed directory with an open one that has only these entries. The working directory stays in the closed one.
sub show {
  my ($parent, $names) = @_;
  chdir $parent or return;
  call($mount, 'tmpfs', $parent, 'tmpfs', 14, 'mode=755,size=4k') or give_up("mount at $parent");
  for my $name (grep { -d } split m{/}, $names) {
    mkdir "$parent/$name" and call($mount, $name, "$parent/$name", 0, $bind | $recursive, 0)
      or give_up("mount $parent/$name");
  }
}

# Installs the filter of user-change-filter.ts, and leaves a process that runs $prepare before the first held
# call continues. False if the kernel cannot do that, as before Linux 5.6.
sub before_user_change {
  my ($seccomp, $filter, $prepare) = @_;
  my ($pidfdOpen, $pidfdGetfd, $setFilter, $keepSpeculation, $newListener) = (434, 438, 1, 4, 8);
  my $command = syscall $pidfdOpen, 0 + POSIX::getpid(), 0;
  $command >= 0 and socketpair my $toHelper, my $toCommand, 1, 1, 0 or return;
  local $SIG{CHLD} = 'DEFAULT';
  my $pid = fork // return;
  if ($pid == 0) {
    # The second fork keeps the helper out of the command's children, for which the command may wait.
    POSIX::_exit(0) if fork // 1;
    close $toHelper;
    # A task that stops may signal all its processes, and then change the user.
    my $signals = POSIX::SigSet->new;
    $signals->fillset;
    POSIX::sigprocmask(POSIX::SIG_BLOCK(), $signals);
    # A filter cannot be removed, so the helper first proves that it may take descriptors.
    call($pidfdGetfd, $command, 0, 0) or POSIX::_exit(0);
    syswrite $toCommand, '.';
    sysread $toCommand, my $number, 16 or POSIX::_exit(0);
    my $listener = syscall $pidfdGetfd, $command, 0 + $number, 0;
    $listener >= 0 and opendir my $open, '/proc/self/fd' or POSIX::_exit(0);
    syswrite $toCommand, '.';
    POSIX::close($_) for grep { /^\d/ && $_ != 2 && $_ != $listener } readdir $open;
    $0 = 'meseta-mounts';
    continue_calls($listener, $prepare);
    POSIX::_exit(0);
  }
  close $toCommand;
  waitpid $pid, 0;
  sysread $toHelper, my $answer, 1 or return;
  my $program = pack 'Sx6p', length($filter) / 8, $filter;
  my $listener = syscall $seccomp, $setFilter, $keepSpeculation | $newListener, $program;
  return if $listener < 0;
  syswrite $toHelper, $listener and sysread $toHelper, $answer, 1 or give_up('follow changes of the user');
  return 1;
}

# Lets each held call continue. The helper ends with the command's other processes.
sub continue_calls {
  my ($listener, $prepare) = @_;
  my ($receive, $send, $continue, $isPrepared) = (0xc0502100, 0xc0182101, 1);
  my ($pollIn, $pollHangUp) = (1, 0x10);
  while (1) {
    my ($poll, $held) = (pack('iss', $listener, $pollIn, 0), "\0" x 80);
    syscall $ppoll, $poll, 1, 0, 0, 0;
    return if unpack('x6s', $poll) & $pollHangUp;
    # The caller may have been killed meanwhile.
    my $isHeld = syscall($ioctl, $listener, $receive, $held) >= 0;
    next if !$isHeld && ($! == ENOENT || $! == EINTR);
    return if !$isHeld;
    $prepare->() if !$isPrepared++;
    call($ioctl, $listener, $send, pack 'a8qlL', $held, 0, 0, $continue);
  }
}

# Each takes its words from the list.
my %steps = (
  join => sub {
    my $path = shift @{ $_[0] };
    my $namespace = POSIX::open($path, O_RDONLY | $O_CLOEXEC);
    $namespace and call($setns, 0 + $namespace, 0) or give_up("join $path", 1);
  },
  # The kernel removes the mounts with the last process, whatever is killed.
  separate => sub {
    call($unshare, 0x20000) and call($mount, 0, '/', 0, $recursive | $slave, 0) or give_up('have mounts of its own');
  },
  find => sub {
    my $path = shift @{ $_[0] };
    push @sources, POSIX::open($path, $pathOnly) // give_up("mount $path");
  },
  proc => sub {
    return if call($mount, 'proc', '/proc', 'proc', flags_of('nosuid,nodev,noexec'), shift @{ $_[0] });
    # The command keeps the host's /proc on an old kernel, and in a container that forbids this mount.
    grep { $! == $_ } EINVAL, EBUSY, EPERM, EACCES or give_up('mount /proc');
  },
  # In a namespace that a task controls, the same path could lead to a directory that only root can reach.
  enter => sub {
    chdir $workPath or give_up("enter $workPath");
    $! = ENOENT, give_up("enter $workPath") if $workInode ne join ' ', (stat '.')[0, 1];
    !@sources or opendir($self, '/proc/self') && opendir($work, '.') or give_up('open /proc');
  },
  bind => sub {
    my ($target, $options) = splice @{ $_[0] }, 0, 2;
    chdir $self and call($mount, 'fd/' . (0 + shift @sources), $target, 0, $bind | $recursive, 0)
      and ($options eq '' || restrict($target, $options)) and chdir $work or give_up("mount at $target");
  },
  show => sub { show(splice @{ $_[0] }, 0, 2) },
  # The same for several directories, but not before a process of the command becomes another user.
  defer => sub {
    my ($seccomp, $filter, $count) = splice @{ $_[0] }, 0, 3;
    my %names = splice @{ $_[0] }, 0, 2 * $count;
    my $show = sub { show($_, $names{$_}) for sort keys %names };
    before_user_change(0 + $seccomp, pack('H*', $filter), $show) or $show->();
  },
  # Read-only, or NVIDIA's libraries and nvidia-modprobe would make the missing devices again.
  hide => sub {
    my ($copy, @lists) = splice @{ $_[0] }, 0, 3;
    call($mount, 'tmpfs', $copy, 'tmpfs', $mountFlags{nosuid}, 'mode=755,size=64k')
      and copy_devices('/dev', $copy, map { +{ map { $_ => 1 } split /\n/ } } @lists)
      and call($mount, $copy, '/dev', 0, $bind | $recursive, 0)
      and call($mount, 0, '/dev', 0, $remount | $bind | $mountFlags{nosuid} | 1, 0) or give_up('hide devices');
  },
  member => sub {
    my $group = shift @{ $_[0] };
    my $tasks = POSIX::open("$group/tasks", O_WRONLY | $O_CLOEXEC);
    $tasks and POSIX::write($tasks, '0', 1) or give_up("enter $group");
  },
  # Attaches a CGROUP_DEVICE program, beside the parent groups' programs. It goes with the group.
  filter => sub {
    my ($code, $license, $memlock) = (pack('H*', shift @{ $_[0] }), '', "\0" x 16);
    $! = ENOTSUP;
    my $group = $unifiedGroup && POSIX::open($unifiedGroup, O_RDONLY | $O_CLOEXEC) or give_up('limit devices');
    # Before Linux 5.11, all programs of root count towards this limit.
    syscall $prlimit, 0, 8, 0, $memlock;
    call($prlimit, 0, 8, pack('Q2', ~0, ~0), 0);
    my $load = pack 'LLpp', 15, length($code) / 8, $code, $license;
    my $program = syscall $bpf, 5, $load, length $load;
    $program >= 0 and call($bpf, 8, pack('L4', $group, $program, 6, 2), 16)
      and call($prlimit, 0, 8, $memlock, 0) or give_up('limit devices');
  },
  limit => sub {
    my ($name, $number, @values) = splice @{ $_[0] }, 0, 4;
    call($prlimit, 0, 0 + $number, pack('Q2', map { $_ eq '' ? ~0 : $_ } @values), 0)
      or give_up("set the limit $name", 1);
  },
  bound => sub {
    my $mask = 0 + shift @{ $_[0] };
    for my $bit (grep { !($mask >> $_ & 1) } 0 .. 63) {
      my $has = syscall $prctl, 23, $bit, 0, 0, 0;
      last if $has < 0;
      !$has or call($prctl, 24, $bit, 0, 0, 0) or give_up('drop capabilities', 1);
    }
  },
  # Through the change of the user, after which grant() completes it.
  keep => sub {
    $kept = 0 + shift @{ $_[0] };
    call($prctl, 8, 1, 0, 0, 0) or give_up('keep capabilities', 1);
  },
  freeze => sub { call($prctl, 38, 1, 0, 0, 0) or give_up('forbid new privileges', 1) },
  umask => sub { umask shift @{ $_[0] } },
);

# The second argument is the control group of version 2 that the command has for itself, if any.
sub isolate {
  ($workPath, $unifiedGroup, my @words) = @_;
  $workInode = join ' ', (stat '.')[0, 1];
  $steps{ shift @words }->(\@words) while @words;
}

sub grant {
  return if !defined $kept;
  my ($header, $sets) = (pack('Li', 0x20080522, 0), "\0" x 24);
  syscall($capget, $header, $sets) >= 0 or give_up('read capabilities', 1);
  my @own = unpack 'L6', $sets;
  my @wanted = ($kept & 0xffffffff, $kept >> 32);
  # Effective, permitted and inheritable, for each half. Root keeps what it has.
  my @sets = map { $> == 0 ? (@own[3 * $_, 3 * $_ + 1], $wanted[$_]) : ($wanted[$_]) x 3 } 0, 1;
  call($capset, $header, pack 'L6', @sets) or give_up('get capabilities', 1);
  call($prctl, 47, 2, $_, 0, 0) or give_up('get capabilities', 1) for grep { $kept >> $_ & 1 } 0 .. 63;
}
