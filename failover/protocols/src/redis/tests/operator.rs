//! These tests check commands as an operator types them.

use super::*;

impl Net {
    fn operator(&mut self, words: &str) -> Reply {
        self.ask(0, crate::redis::commands::operator::command(words).expect(words))
    }

    /// The process begins again with the settings of its file.
    fn restart_with(&mut self, settings: &DataNodeConfig) {
        self.nodes[0].settings = settings.clone();
        self.restart(0);
    }
}

#[test]
fn options_change_all_or_none_and_refusals_say_why() {
    let mut net = Net::new(1, |_| {});
    let limits = r#"client-output-buffer-limit "normal 0 0 0 replica 1mb 0 0""#;
    assert_eq!(net.operator(&alloc::format!("config set repl-backlog-size 1 {limits}")), Reply::Ok);
    for (option, why) in [
        ("hz 100", "not modelled"),
        ("appendfsync no", "not modelled"),
        ("client-output-buffer-limit 'normal 1mb 0 0'", "not modelled"),
        ("databases 2", "cannot be changed while this server runs"),
        ("save 10", "expects pairs"),
    ] {
        let reply = net.operator(&alloc::format!("config set repl-backlog-size 1mb {option}"));
        assert!(alloc::format!("{reply:?}").contains(why), "{option}: {reply:?}");
    }
    let settings = &net.nodes[0].settings;
    assert_eq!(
        (settings.backlog_bytes(), Ok(settings.replication.buffer_limit.clone())),
        (16_384, "1mb".parse())
    );
}

#[test]
fn a_log_that_is_turned_on_is_read_at_a_restart_only_after_a_rewrite() {
    for (rewrites, found) in [(false, Reply::Nil), (true, value(5))] {
        let mut net = Net::new(1, |_| {});
        let file = net.nodes[0].settings.clone();
        net.ask(0, set(1, 5));
        assert_eq!(net.operator("config set appendfsync always"), Reply::Ok);
        assert_eq!(net.nodes[0].settings.persistence(), Persistence::None);
        assert_eq!(net.operator("config set appendonly yes"), Reply::Ok);
        assert_eq!(net.nodes[0].settings.persistence(), Persistence::LogAlways);
        if rewrites {
            net.ask(0, Command::ConfigRewrite);
        }
        net.restart_with(&file);
        assert_eq!(net.ask(0, get(1)), found);
    }
}

#[test]
fn without_rules_for_snapshots_a_full_disk_stops_no_writes() {
    let mut net = Net::new(1, |_| {});
    assert_eq!(net.operator(r#"config set save "1 1""#), Reply::Ok);
    net.disk = Device::Full;
    net.ask(0, set(1, 5));
    net.run(3);
    assert_eq!(net.ask(0, set(1, 6)), Reply::Error(Error::CannotPersist));
    assert_eq!(net.operator(r#"config set save """#), Reply::Ok);
    assert_eq!(net.ask(0, set(1, 6)), Reply::Ok);
}

#[test]
fn replicas_are_counted_as_soon_as_they_are_required() {
    let mut net = Net::new(2, |_| {});
    for (options, reply) in [
        ("min-replicas-to-write 1", Reply::Ok),
        ("min-replicas-to-write 2", Reply::Error(Error::NoReplicas)),
        ("min-replicas-max-lag 0", Reply::Ok),
    ] {
        net.operator(&alloc::format!("config set {options}"));
        assert_eq!(net.ask(0, set(1, 5)), reply, "{options}");
    }
}

#[test]
fn a_script_blocks_until_the_threshold_or_without_one_to_its_end() {
    for (threshold, blocks) in [("lua-time-limit 2000", 2), ("busy-reply-threshold 0", 8)] {
        let mut net = Net::new(1, |_| {});
        net.operator(&alloc::format!("config set {threshold}"));
        let session = net.client(0);
        net.say(0, session, Command::Eval { takes: Duration::from_secs(8), writes: false });
        assert_eq!(net.busy, [(0, Duration::from_secs(blocks))]);
    }
}

#[test]
fn forks_and_sleeps_block_the_server() {
    let mut net = Net::new(1, |settings| settings.memory.data_size = Bytes(100 << 30));
    for (words, millis) in [
        ("bgsave", 1200),
        ("bgrewriteaof", 1200),
        ("config set appendonly yes", 1200),
        ("debug sleep 0.5", 500),
    ] {
        assert!(!net.operator(words).is_error(), "{words}");
        assert_eq!(core::mem::take(&mut net.busy), [(0, Duration::from_millis(millis))], "{words}");
    }
    net.operator("config set appendonly no");
    net.disk = Device::Stands;
    assert!(!net.operator("bgsave").is_error() && net.operator("bgsave").is_error(), "one child at a time");
}

#[test]
fn a_restart_reads_the_snapshot_of_bgsave_or_of_flushall() {
    let mut net = Net::new(1, |_| {});
    net.ask(0, set(1, 5));
    net.operator("bgsave");
    net.restart(0);
    assert_eq!(net.ask(0, get(1)), value(5), "even without rules for snapshots");
    net.operator("config set save '3600 1'");
    net.operator("flushall");
    net.restart(0);
    assert_eq!(net.ask(0, get(1)), Reply::Nil);
}
