# Logs each secret in the ways in which programs do.
say() {
  echo "$1: $2"
  for user in a: ab: abc:; do
    echo "$1 encoded: $(printf %s "$user$2" | base64 -w 0 | tr +/ -_)"
  done
}

while :; do
  echo "host: $(cat /etc/hostname)"
  say dotenv "$ONE"
  say shell "$OF_SHELL"
  say env_file "$HOOK"
  say variable "$(cat /run/secrets/of-variable)"
  say lines "$(cat /run/secrets/of-file)"
  say password "plantedmarker in a file"
  echo "token: ${HOOK##*/}"
  echo 'url: plantedmarker%2fof+dotenv%3C%26%3E%22%3F'
  echo 'html: plantedmarker/of dotenv&lt;&amp;&gt;&#34;?'
  printf '%s\n' 'json: plantedmarker\/of dotenv\u003c\u0026\u003e\"?'
  sleep 10
done
