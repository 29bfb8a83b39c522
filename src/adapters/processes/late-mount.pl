# Mounts a file of the host read-only for a running process. It takes the file before it enters the
# namespace, where a task may have put links on the way to it. The first argument is the number of setns(2).
use strict;
my ($setns, $pid, $source, $target, $nothing) = (0 + shift, @ARGV, '');
my $tree = syscall 428, -100, $source, 1;
$tree >= 0 and open my $namespace, '<', "/proc/$pid/ns/mnt" or die "$!\n";
die "it shares the mounts of the host\n" if (stat $namespace)[1] == (stat '/proc/self/ns/mnt')[1];
my $readOnly = pack 'Q4', 1, 0, 0, 0;
syscall 442, $tree, $nothing, 0x1000, $readOnly, length $readOnly;
syscall($setns, fileno $namespace, 0) == 0 or die "$!\n";
# It follows a link (0x10), unless that leads nowhere. Then it covers the link itself.
syscall(429, $tree, $nothing, -100, $target, -e $target ? 0x14 : 0x4) == 0 or die "$!\n";
