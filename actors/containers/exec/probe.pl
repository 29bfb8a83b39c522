# Connects to a port at the first address that answers, and fails if none does. With a path, it prints
# the status of a GET. Perl is part of every Debian installation, unlike programs for HTTP.
use strict;
use IO::Socket::IP;
my ($port, $path, @addresses) = @ARGV;
for my $address (@addresses) {
  my $server = IO::Socket::IP->new(PeerHost => $address, PeerPort => $port) or next;
  exit 0 if $path eq '';
  print $server "GET $path HTTP/1.0\r\nHost: localhost:$port\r\n\r\n";
  print $1 if (<$server> // '') =~ m{^HTTP/\S+ (\d+)};
  exit 0;
}
exit 1;
