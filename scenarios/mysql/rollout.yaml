# The manual's page `advice` explains the fields. MariaDB and Galera use this file too.
separator: _
shell: |
  client=$(command -v mariadb || command -v mysql)
  root_password=${MARIADB_ROOT_PASSWORD:-${MYSQL_ROOT_PASSWORD:-$FIREDRILL_PASSWORD}}
  at_socket() { MYSQL_PWD=$2 "$client" --host localhost --protocol socket --user root -Ne "$1"; }
  at_port() { MYSQL_PWD=$FIREDRILL_PASSWORD "$client" --host 127.0.0.1 --port "$FIREDRILL_PORT" --user "${FIREDRILL_USER:-root}" -Ne "$1"; }
  # The login of the clients may lack the right to change a setting, and root may log in only at the socket, perhaps without a password.
  sql() { at_socket "$1" "$root_password" 2> /dev/null || at_socket "$1" "" 2> /dev/null || at_port "$1"; }
  provider_option() { all=$(sql "SELECT @@global.wsrep_provider_options") && value=${all#*"$1 = "} && [ "$value" != "$all" ] && echo "${value%%;*}"; }
  replication() { sql "SHOW REPLICA STATUS" 2> /dev/null || sql "SHOW SLAVE STATUS"; }
  # The status of a working replica has `Yes` for both of its threads, in neighbouring columns.
  ready() {
    galera=$(sql "SHOW GLOBAL STATUS LIKE 'wsrep_local_state_comment'") || return
    case $galera in "" | *Synced) ;; *) echo "$galera" && return 1 ;; esac
    group=$(sql "SELECT member_state FROM performance_schema.replication_group_members WHERE member_state <> 'ONLINE' AND member_id <> ''" 2> /dev/null)
    [ -z "$group" ] || { echo "A member of the group is $group" && return 1; }
    status=$(replication) || return
    case $status in "" | *Yes?Yes*) ;; *) echo "It does not replicate" && return 1 ;; esac
  }
ready: {command: ready}
options:
  # Galera lists all of its options in one variable, and not all of them can change while it runs.
  - names: '(?:evs|pc|gcs|gcache|gmcast|repl|cert)\..+'
    read: {command: "provider_option {option}"}
  - names: wsrep_provider_options.*
  # The server refuses an option that acts only at its start. The restart then sets it.
  - set: [{sql: "SET GLOBAL {option} = {value}"}]
    read: {sql: "SELECT @@global.{option}"}
