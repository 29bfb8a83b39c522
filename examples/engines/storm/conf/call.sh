#!/bin/bash
# call.sh HOST PORT METHOD [TEXT]: calls Nimbus, with TEXT as the second argument, and prints its binary answer.
# It speaks Thrift's framed binary protocol, because Storm's own client takes seconds to start for each health check.
set -e
number() { printf '\\x%02x' 0 0 $(($1 >> 8)) $(($1 & 255)); }
text() { number ${#1} && printf %s "$1"; }

header='\x80\x01\x00\x01'$(text "$3")$(number 0)
arguments=${4:+'\x0b\x00\x02'$(text "$4")}
message=$header$arguments'\x00'

exec 3<>"/dev/tcp/$1/$2"
printf %b "$(number "$(printf %b "$message" | wc -c)")$message" >&3
length=$(head -c 4 <&3 | od -An -tu4 --endian=big)
head -c $((length)) <&3
