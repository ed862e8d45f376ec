for sentinel in 172.27.0.22 172.27.0.23 172.27.0.21; do
  answer=$($LIMIT redis-cli -h $sentinel -p 26379 sentinel get-master-addr-by-name shop) && break
done
set -- $answer
redis-cli -e -h "$1" incr orders
