#!/bin/sh
# ordinary-user.sh [ARGUMENT...]: runs `npm test -- ARGUMENT...` as a newcomer would: in a fresh clone of this commit, without
# root, with a bare PATH, and on a host that has no nats-server.
#
# The user exists, and the broker is hidden, only in a mount namespace. So the machine stays as it is.
set -eu
[ "$(id -u)" = 0 ] || { echo "This check becomes another user, which needs root. Type: sudo $0" >&2; exit 2; }
[ "${1:-}" = --inside ] || exec unshare --mount "$0" --inside "$@"
shift

project=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
chmod 755 "$work"
home=$work/home
path=$(dirname "$(command -v node)"):/usr/local/bin:/usr/bin:/bin

id=2000
while getent passwd $id >/dev/null || getent group $id >/dev/null; do id=$((id + 1)); done
{ cat /etc/passwd; echo "newcomer:x:$id:$id::$home:/bin/sh"; } >"$work/passwd"
{ cat /etc/group; echo "newcomer:x:$id:"; } >"$work/group"
for name in passwd group; do
  chmod 644 "$work/$name"
  mount --bind "$work/$name" "/etc/$name"
done
for folder in $(echo "$path:/usr/sbin" | tr : ' '); do
  [ ! -x "$folder/nats-server" ] || mount --bind /dev/null "$folder/nats-server"
done

git clone --quiet --no-hardlinks "$project" "$home/meseta"
chown -R $id:$id "$home"
cd "$home/meseta"

# Of our variables, the user gets only those that lead to the package registries.
for name in $(env | sed -n 's/^\([A-Za-z_][A-Za-z0-9_]*\)=.*/\1/p'); do
  case $name in
    PATH | *_proxy | *_PROXY | NODE_EXTRA_CA_CERTS | SSL_CERT_* | CURL_CA_BUNDLE | npm_config_registry) ;;
    *) unset "$name" ;;
  esac
done
become_user() {
  exec setpriv --reuid $id --regid $id --clear-groups env HOME="$home" USER=newcomer LANG=C.UTF-8 PATH="$path" "$@"
}
(become_user npm --version >/dev/null) || { echo 'Other users cannot run this Node. Install one for all users.' >&2; exit 2; }

# In the background, because a shell handles signals only between commands. The reaper passes them on.
become_user perl test/runner/reaper.pl 20 npm test -- "$@" &
trap 'kill $!; wait $! || true; exit 130' HUP INT TERM
wait $!
