#!/bin/sh
# The steps of the import $IMPORT: convert DOCUMENT, publish, or discard.
# A task starts again after the loss of its host, so each step does no harm if it is repeated.
set -eu

# archive METHOD PATH [OPTION...]. Without $ARCHIVE, it only says what it would do.
archive() {
  method=$1 path=$2
  shift 2
  echo "$method $path"
  [ -n "$ARCHIVE" ] || return 0
  task="$MESETA_JOB $MESETA_RUN $MESETA_DUE $MESETA_INDEX $MESETA_ATTEMPT"
  curl --fail --silent --show-error --max-time 120 -X "$method" -H "X-Task: $task" "$@" "$ARCHIVE$path"
}

case $1 in
convert)
  case $2 in
  *.txt) filter='s/\r$//' ;;
  *.html) filter='s/<[^>]*>//g' ;;
  *)
    echo "$2: only .txt and .html can be converted" >&2
    exit 1
    ;;
  esac
  : >original
  archive GET "/inbox/$2" --output original
  sed "$filter" original >text
  archive PUT "/imports/$IMPORT/$2" --upload-file text
  ;;
publish) archive POST "/imports/$IMPORT" ;;
discard) archive DELETE "/imports/$IMPORT" ;;
esac
