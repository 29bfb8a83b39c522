#!/bin/sh
# The name node does not sync the image that it saves when it starts, and after a power cut it refuses to start from a
# damaged one. This sets such an image aside. The name node then replays the edit log from the image before it, and
# fails if any of that is missing.
set -eu
cd data/name/current
# So that only the next image can be unsynced.
sync -f .
newest='' previous=''
for sum in fsimage_[0-9]*.md5; do previous=$newest newest=$sum; done
if [ -n "$previous" ] && ! md5sum --status -c "$newest"; then
  echo "${newest%.md5} is damaged. Moving it to data/damaged, and starting from ${previous%.md5}." >&2
  mkdir -p ../../damaged
  mv "${newest%.md5}"* ../../damaged
fi
