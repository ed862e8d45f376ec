# Runs a program as process 1 with Docker's default capabilities. It needs new namespaces for mounts, process ids and the network.
# Usage: container.sh EMPTY_FOLDER PROGRAM LIBRARY...
set -eu
umask 022
mount -t tmpfs -o mode=755 root "$1"
cd "$1"
cp "$2" program
shift 2
cp --parents "$@" .
mkdir proc volume fixed memory
touch bound
mount -t proc proc proc
mount -t tmpfs -o mode=750,uid=5,gid=6 tmpfs memory
mount --bind volume volume
mount --bind bound bound
mount --bind -o ro fixed fixed
kept=+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap
echo 1 > proc/sys/kernel/ns_last_pid
exec setpriv --inh-caps=-all --bounding-set="-all,$kept" chroot . /program
