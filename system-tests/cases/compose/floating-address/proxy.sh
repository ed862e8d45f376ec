router=51
[ ! -e keepalived.conf ] || router=$LATER_ROUTER
cat > keepalived.conf << END
vrrp_instance one {
  interface eth0
  virtual_router_id $router
  nopreempt
  virtual_ipaddress {
    172.28.0.100/32
  }
}
END
cat > haproxy.cfg << END
global
  maxconn 200
listen primary
  bind :6379
  timeout connect 1s
  timeout client 10m
  timeout server 10m
  server db 172.28.0.11:6379
END
rm -f ./*.pid
/usr/sbin/keepalived --dont-fork --log-console --no-syslog --vrrp -f /data/keepalived.conf -p /data/main.pid -r /data/vrrp.pid &
exec /usr/sbin/haproxy -db -f haproxy.cfg
