about: Three nodes of Patroni in the strict synchronous mode, behind two HAProxies with keepalived, as configuration files.
batch: independent-1
servers: [patroni]
from: [patroni.yml, haproxy.cfg, keepalived.conf]
options: [--rto, 60s, --rpo, 0s]
defects:
  diverged-primary-stays-out:
    about: Patroni may neither rewind nor copy a node anew. A former primary with WAL that its successor lacks starts as a replica, but never streams again.
    source: patroni/patroni#941
    changes:
      - file: patroni.yml
        cured: "      use_pg_rewind: true\n      remove_data_directory_on_rewind_failure: true\n      remove_data_directory_on_diverged_timelines: true\n"
        weak: ""
  asynchronous-commits:
    about: The cluster keeps Patroni's asynchronous default although no commit may be lost. A failover drops the commits that had not reached the new primary.
    source: https://patroni.readthedocs.io/en/latest/replication_modes.html
    changes:
      - {file: patroni.yml, cured: "    synchronous_mode: true\n    synchronous_mode_strict: true\n", weak: ""}
  address-ignores-proxy:
    about: keepalived does not watch HAProxy. If HAProxy stops on the machine that holds the address, the address stays there and every connection is refused while the second proxy idles.
    source: https://www.keepalived.org/manpage.html
    changes:
      - {file: keepalived.conf, cured: "    track_script {\n        proxy_runs\n    }\n", weak: ""}
      - file: keepalived.conf
        cured: "vrrp_script proxy_runs {\n    script \"/usr/bin/killall -0 haproxy\"\n    interval 1\n    fall 2\n    rise 2\n}\n\n"
        weak: ""
