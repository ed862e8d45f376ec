#!/bin/sh
# Gives root a password that nobody knows, as the official image does. The stand-in lacks that variable.
[ -z "$MARIADB_RANDOM_ROOT_PASSWORD" ] || MARIADB_ROOT_PASSWORD=$(od -An -N8 -tx8 /dev/urandom | tr -d ' ')
export MARIADB_ROOT_PASSWORD
exec docker-entrypoint.sh "$@"
