# ext4.sh FOLDER PROGRAM ORDER...: runs `sequence.c` on a new ext4 in a loop device. It must run in a new mount namespace,
# whose end frees the devices. An order is a step, `show` for what programs see, or `lose-power` for what the device holds.
set -eu
work=$1 program=$2
shift 2
mount -t tmpfs none "$work"
mkdir "$work/live" "$work/after"
truncate -s 12M "$work/image"
mkfs.ext4 -q -T default -b 4096 -J size=4 -E lazy_itable_init=0,lazy_journal_init=0 "$work/image"
# On a busy host, the usual commit after 5 s would make a change look safer than it is.
mount -o loop,commit=600 "$work/image" "$work/live"
cd "$work/live"
"$program" prepare
for order; do
  case $order in
    show) "$program" show ;;
    lose-power)
      # A copy stands for one moment only if the device has not changed meanwhile.
      until cp "$work/image" "$work/copy" && cmp -s "$work/image" "$work/copy"; do :; done
      mount -o loop "$work/copy" "$work/after"
      (cd "$work/after" && exec "$program" show)
      umount "$work/after"
      rm "$work/copy"
      ;;
    *) "$program" do "$order" ;;
  esac
done
