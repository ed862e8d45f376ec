"""Known bugs of Redis and Valkey under sentinels, on real servers. Each function does what its entry's scenario does."""

import signal
import time

from measure import until
from real_servers import Ack, Figures, Group, Site, longest_gap, lost, recovery, reproduces


def after_demotion(group: Group, old: int = 0) -> list[Ack]:
    """The acknowledged writes that are gone once the old primary is a replica."""
    until(lambda: group.is_replica(old), 60, 0.05)
    time.sleep(1)
    return lost(group.stop_clients(), group.primary())


@reproduces("sentinel/s1-isolated-primary-acknowledges")
def isolated_primary(site: Site) -> Figures:
    with Group(site, namespaces=True) as group:
        group.start_clients(1, lambda: group.at(0), "a")
        group.start_clients(3, group.primary)
        time.sleep(2)
        others = [*range(1, group.count), "b"]
        group.cut([0, "a"], others)
        time.sleep(20)
        group.heal([0, "a"], others)
        return {"rpo.writes": len(after_demotion(group))}


@reproduces("sentinel/s2-wait-is-not-commit")
def wait_is_not_commit(site: Site) -> Figures:
    with Group(site, namespaces=True) as group:
        group.ask(2, "CONFIG", "SET", "replica-priority", 10)
        time.sleep(11)  # an INFO period, after which the sentinels know the priority
        group.start_clients(4, group.primary, wait_replicas=1)
        time.sleep(2)
        group.cut([0], [2])
        time.sleep(2)
        group.kill(0)
        began = time.time()
        until(lambda: group.primary() != group.at(0), 60)
        time.sleep(2)
        acks = [ack for ack in group.stop_clients() if ack.at < began]
        return {"rpo.writes": len(lost(acks, group.primary()))}


@reproduces("sentinel/s3-manual-failover-loses-writes")
def manual_failover(site: Site) -> Figures:
    with Group(site) as group:
        group.start_clients(4, group.primary)
        time.sleep(2)
        group.ask(group.watchers[0], "SENTINEL", "FAILOVER", group.name(0))
        return {"rpo.writes": len(after_demotion(group))}


@reproduces("sentinel/s4-loading-counts-as-alive")
def loading_counts_as_alive(site: Site) -> Figures:
    slow = ["key-load-delay 100000", "loading-process-events-interval-bytes 1024"]
    with Group(site) as group:
        for number in range(300):
            group.ask(0, "SET", f"key{number}", "x" * 1500 + str(number))
        group.ask(0, "SAVE")
        group.start_clients(4, group.primary)
        time.sleep(2)
        group.kill(0)
        began = time.time()
        time.sleep(0.5)
        group.start_data(0, None, ["rdbcompression no", *slow])
        time.sleep(36)
        acks = group.stop_clients()
        return {"rto": longest_gap(acks, began), "failovers": len(group.events(began, r"\+switch-master"))}


def reborn_empty(group: Group) -> Figures:
    group.start_clients(4, group.primary)
    time.sleep(6)
    group.kill(0)
    began = time.time()
    time.sleep(0.5)
    group.start_data(0, None)
    time.sleep(12)
    acks = [ack for ack in group.stop_clients() if ack.at < began]
    return {
        "rpo.writes": len(lost(acks, group.primary())),
        "failovers": len(group.events(began, r"\+switch-master")),
    }


@reproduces("sentinel/s4-primary-reborn-empty")
def primary_reborn_empty(site: Site) -> Figures:
    with Group(site) as group:
        return reborn_empty(group)


@reproduces("sentinel/s5-restart-that-nobody-confirmed")
def restart_unconfirmed(site: Site) -> Figures:
    with Group(site, sentinel_extra=["master-reboot-down-after-period {name} 1000"]) as group:
        return reborn_empty(group)


@reproduces("sentinel/s7-votes-of-another-epoch")
def votes_of_another_epoch(site: Site) -> Figures:
    with Group(site, groups=6, replicas=1, down_after=2000, failover_timeout=10_000) as group:
        time.sleep(1)
        began = time.time()
        group.kill(*range(0, 12, 2))
        until(lambda: all(group.primary(group=number) != group.at(2 * number) for number in range(6)), 60)
        spans = []
        for number in range(6):
            declared = group.events(began, rf"\+odown master {group.name(number)} ")[0]
            elected = group.events(began, rf"\+elected-leader master {group.name(number)} ")[0]
            spans.append(elected - declared)
        return {"phases.elect": max(spans)}


def without_a_majority(group: Group) -> Figures:
    """The primary is killed; waits for as long as an attempt may take, and a little."""
    began = time.time()
    group.kill(0)
    time.sleep(20)
    return {
        "failovers": len(group.events(began, r"\+switch-master")),
        "aborted_failovers": len(group.events(began, r"-failover-abort")),
    }


@reproduces("sentinel/s9-dead-sentinels-count")
def dead_sentinels_count(site: Site) -> Figures:
    with Group(site, sentinels=6) as group:
        group.kill(*group.watchers[:3])
        time.sleep(1)
        return without_a_majority(group)


@reproduces("sentinel/s9-replaced-sentinels-count")
def replaced_sentinels_count(site: Site) -> Figures:
    with Group(site) as group:
        replaced = group.watchers[1]
        for _ in range(3):
            group.kill(replaced)
            group.start_sentinel(replaced)
            until(lambda: group.knows_all_of(replaced), 30)
        group.kill(replaced)
        time.sleep(1)
        return without_a_majority(group)


@reproduces("sentinel/s10-sentinels-that-never-met")
def sentinels_that_never_met(site: Site) -> Figures:
    with Group(site, namespaces=True, sentinels=5, settle=False) as group:
        time.sleep(1)  # the sentinels have read the primary's INFO, and have not published a hello yet
        minority: list[int | str] = [1, 3, 4, "a"]
        others: list[int | str] = [0, 2, 5, 6, 7, "b"]
        group.cut(minority, others)
        group.start_clients(2, lambda: group.primary(3), "a")
        group.start_clients(2, lambda: group.primary(5))
        time.sleep(40)
        group.heal(minority, others)
        gone = after_demotion(group)
        return {"rpo.writes": len(gone), "split_brain.grade": 4 if gone else 0}


@reproduces("sentinel/s15-nobody-left-to-promote")
def nobody_left_to_promote(site: Site) -> Figures:
    with Group(site, down_after=1000, failover_timeout=10_000) as group:
        group.kill(*group.watchers)
        group.kill(0)
        time.sleep(31)
        began = time.time()
        for number in group.watchers:
            group.start_again(number, sentinel=True)
        time.sleep(20)
        return {
            "failovers": len(group.events(began, r"\+switch-master")),
            "aborted_failovers": len(group.events(began, r"-failover-abort-no-good-slave")),
        }


@reproduces("sentinel/s17-address-of-two-groups")
def address_of_two_groups(site: Site) -> Figures:
    with Group(site, groups=2, replicas=1) as group:
        group.ask(3, "REPLICAOF", *group.at(0))
        time.sleep(13)  # long enough for an INFO to list it
        group.ask(3, "REPLICAOF", *group.at(2))
        group.start_clients(4, lambda: group.primary(group=1))
        time.sleep(10)
        group.kill(2)
        until(lambda: group.primary(group=1) == group.at(3), 60)
        until(lambda: group.is_replica(3), 60)
        time.sleep(1)
        return {"rpo.writes": len(lost(group.stop_clients(), group.at(0)))}


@reproduces("sentinel/s18-down-after-shorter-than-a-hiccup")
def shorter_than_a_hiccup(site: Site) -> Figures:
    with Group(site, down_after=300, failover_timeout=1000) as group:
        began = time.time()
        for _ in range(20):
            group.signal(signal.SIGSTOP, 0)
            time.sleep(0.6)
            group.signal(signal.SIGCONT, 0)
            time.sleep(0.9)
        return {"failovers": len(group.events(began, r"\+failover-end ")), "aborted_failovers": 0}


@reproduces("sentinel/s19-tilt-after-a-pause")
def tilt_after_a_pause(site: Site) -> Figures:
    with Group(site) as group:
        group.start_clients(4, group.primary)
        paused = group.watchers[:2]
        group.signal(signal.SIGSTOP, *paused)
        time.sleep(2.3)
        group.signal(signal.SIGCONT, *paused)
        time.sleep(1)
        began = time.time()
        group.kill(0)
        until(lambda: group.primary(group.watchers[2]) != group.at(0), 60)
        time.sleep(2)
        return {"rto": recovery(group.stop_clients(), began, group.at(0))}


@reproduces("sentinel/s20-operator-promotes-behind-their-backs")
def operator_promotes(site: Site) -> Figures:
    with Group(site) as group:
        group.start_clients(4, group.any_primary)
        time.sleep(1)
        group.kill(*group.watchers)
        group.kill(0)
        group.ask(1, "REPLICAOF", "NO", "ONE")
        group.ask(2, "REPLICAOF", *group.at(1))
        time.sleep(30)
        group.start_data(0, None)
        for number in group.watchers:
            group.start_again(number, sentinel=True)
        until(lambda: group.is_replica(1), 90, 0.1)
        time.sleep(1)
        return {"rpo.writes": len(lost(group.stop_clients(), group.at(0)))}


@reproduces("sentinel/s21-restart-with-old-roles")
def restart_with_old_roles(site: Site) -> Figures:
    with Group(site, failover_timeout=10_000) as group:
        group.start_clients(4, group.primary)
        group.kill(0)
        until(lambda: group.primary() != group.at(0), 60)
        promoted = next(number for number in group.data if group.at(number) == group.primary())
        group.start_data(0, promoted)
        time.sleep(12)
        began = time.time()
        group.kill(*group.data)
        time.sleep(1)
        for number in group.data:
            group.start_data(number, None if number == 0 else 0)
        time.sleep(45)
        return {"rto": longest_gap(group.stop_clients(), began)}


@reproduces("sentinel/s28-proxies-without-sentinel")
def proxies_without_sentinel(site: Site) -> Figures:
    with Group(site, namespaces=True) as group:
        group.start_clients(4, lambda: group.at(0))
        time.sleep(2)
        others = [*range(1, group.count), "b"]
        group.cut([0], others)
        time.sleep(8)
        group.heal([0], others)
        return {"rpo.writes": len(after_demotion(group))}
