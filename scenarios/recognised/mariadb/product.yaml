name: MariaDB
rank: 50
protocol: mysql
programs: [mariadbd]
poses_as: [mysqld]
port: 3306
release: {flag: --version}
asynchronous: true
