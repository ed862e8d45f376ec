# space.sh FOLDER PROGRAM: runs `space.c` on a small ext4 and on a small tmpfs. It must run in a new mount namespace, whose end
# frees the loop device.
set -eu
mount -t tmpfs none "$1"
cd "$1"
mkdir disk memory
truncate -s 12M image
mkfs.ext4 -q -T default -b 4096 -m 0 -J size=4 image
mount -o loop image disk
mount -t tmpfs -o size=1m none memory
"$2" disk memory
