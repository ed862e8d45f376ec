SET sql_log_bin = 0;
CREATE USER root@'%';
GRANT ALL ON *.* TO root@'%';
CREATE DATABASE drill;
