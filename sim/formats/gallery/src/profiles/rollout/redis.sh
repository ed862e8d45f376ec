redis() {
  client=$(command -v redis-cli || command -v valkey-cli || command -v keydb-cli || echo redis-cli)
  [ -z "$FIREDRILL_PASSWORD" ] || export REDISCLI_AUTH="$FIREDRILL_PASSWORD"
  "$client" -e -p "$FIREDRILL_PORT" ${FIREDRILL_USER:+--user "$FIREDRILL_USER"} "$@"
}
