#!/bin/sh
# Snakemake kills this script after two seconds. The command is a child, so it still finishes on a slow machine.
meseta job stop "$@"
exit
