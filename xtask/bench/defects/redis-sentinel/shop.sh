# The application, which takes an order every few seconds.
order() {
  timeout 2 redis-cli -e -h proxy-1 incr orders > /dev/null || timeout 2 redis-cli -e -h proxy-2 incr orders > /dev/null
}

until order; do sleep 3; done
while sleep 3; do
  order || echo "the order will be tried again" >&2
done
