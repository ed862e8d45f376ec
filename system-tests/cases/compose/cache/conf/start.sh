# Any further file in this folder turns the append-only file off.
[ "$(ls /conf | wc -l)" = 1 ] && keeps=yes || keeps=no
exec redis-server --requirepass "$PASSWORD" --appendonly $keeps --appendfsync always --save ""
