# Each server runs in the simulation, and doubles the number that a client sends.
set -eu
ask() { firedrill exec -- sh -c '"$@" & sleep 5; (echo 21; sleep 5) | busybox nc 127.0.0.1 8000' sh "$@"; }

ask python3 -c 'import socket
client = socket.create_server(("", 8000)).accept()[0]
client.send(b"Python answers %d\n" % (2 * int(client.recv(9))))'
ask node -e 'require("net").createServer(it => it.on("data", text => it.end(`Node.js answers ${2 * text}\n`))).listen(8000)'
ask sh -c "echo $(base64 -w 0 Server.class) | base64 -d > Server.class && exec $(command -v java) Server"
firedrill exec -- sh -c "PATH=$PATH && initdb -N db > /dev/null && pg_ctl -D db -o '-k /tmp' -l log start &&
  psql -h 127.0.0.1 -At -c \"select 'PostgreSQL answers ' || 2 * 21\" postgres"
