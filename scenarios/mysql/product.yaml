name: MySQL
rank: 40
protocol: mysql
programs: [mysqld]
port: 3306
typical: true
logins: {schemes: [mysql]}
release: {flag: --version}
asynchronous: true
files:
  of: MySQL or MariaDB
  words: mysql mysqld mariadb galera xtradb pxc proxysql innodbcluster
  names: "*.cnf my.ini"
  keys: "[mysqld] [mariadb] [galera] innodb_* wsrep_* gtid_mode binlog_format MYSQL_* MARIADB_* auth.replicationUser secondary"
