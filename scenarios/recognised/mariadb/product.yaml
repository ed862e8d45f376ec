name: MariaDB
rank: 50
protocol: mysql
programs: [mariadbd]
poses_as: [mysqld]
port: 3306
logins: {schemes: [mysql, mariadb]}
release: {flag: --version}
asynchronous: true
