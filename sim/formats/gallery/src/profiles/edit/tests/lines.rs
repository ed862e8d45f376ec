//! Tests changes in texts that define no containers.

use super::Case;

fn after(words: &str, text: &str) -> String {
    Case::new(words, &[("/p/a", text)]).after()
}

#[test]
fn an_option_is_changed_however_it_is_written() {
    for (before, expected) in [
        ("# appendonly no\r\nappendonly no\r\n", "# appendonly no\r\nappendonly yes\r\n"),
        (
            "redis-server --appendonly ${UNSET:-no} --port 1\n",
            "redis-server --appendonly ${UNSET:-yes} --port 1\n",
        ),
        ("[redis-server, --appendonly, 'no']\n", "[redis-server, --appendonly, 'yes']\n"),
        ("- REDIS_APPENDONLY=no\n", "- REDIS_APPENDONLY=yes\n"),
        ("--appendonly ${SET:-no}\n", "Needless"),
        ("--appendonly $$OF_THE_CONTAINER\n", "Nowhere"),
        ("image: redis\n", "Nowhere"),
    ] {
        assert_eq!(after("appendonly yes", before), expected);
    }
}

#[test]
fn a_new_option_is_written_as_its_neighbour_is() {
    for (words, before, expected) in [
        ("appendonly yes", "  save 60 1\n  save 9 9", "  save 60 1\n  appendonly yes\n  save 9 9"),
        ("appendonly yes", "server --save \"\" --port 1\n", "server --appendonly yes --save \"\" --port 1\n"),
        (
            "appendonly yes",
            "a --save 60 1\nb --save 9 1\n",
            "a --appendonly yes --save 60 1\nb --appendonly yes --save 9 1\n",
        ),
        ("appendonly yes", "protected-mode no\nsentinel monitor shop a 1 2\n", "Nowhere"),
        ("appendonly yes", "redis-sentinel s.conf --protected-mode no\n", "Nowhere"),
        (
            "appendonly yes",
            "[\"server\", \"--save\", \"1\"]\n",
            "[\"server\", \"--appendonly\", \"yes\", \"--save\", \"1\"]\n",
        ),
        (
            "milliseconds 3000",
            "sentinel monitor shop a 1 2\n",
            "sentinel monitor shop a 1 2\nsentinel down-after-milliseconds shop 3000\n",
        ),
        (
            "use_pg_rewind",
            "postgresql:\n  use_slots: true\n",
            "postgresql:\n  use_slots: true\n  use_pg_rewind: true\n",
        ),
        ("nofailover", "  name: a\n", "Needless"),
    ] {
        assert_eq!(after(words, before), expected);
    }
}

#[test]
fn a_timeout_is_never_made_longer() {
    assert_eq!(after("milliseconds 5000", "sentinel down-after-milliseconds a 3000\n"), "Needless");
    assert_eq!(
        after("milliseconds 5000", "sentinel down-after-milliseconds a 30000\n"),
        "sentinel down-after-milliseconds a 5000\n"
    );
}

#[test]
fn a_sentence_that_names_an_option_does_not_set_it() {
    for (words, sentence, neighbour, added) in [
        ("failsafe_mode", r#""failsafe_mode is off by default","#, "ttl: 30", "failsafe_mode: true"),
        ("start_timeout", r#""primary_start_timeout is 300 s""#, "ttl: 30", "primary_start_timeout: 0"),
        ("appendonly yes", "echo 'without appendonly mode'", "save 60 1", "appendonly yes"),
        ("appendonly yes", "about: no appendonly, for speed", "save 60 1", "appendonly yes"),
        ("appendfsync always", "about: appendfsync has its default", "appendonly yes", "appendfsync always"),
    ] {
        let text = format!("{sentence}\n{neighbour}\n");
        assert_eq!(after(words, &text), format!("{text}{added}\n"));
    }
}

#[test]
fn a_setting_among_other_words_is_still_changed() {
    for (words, text, old, new) in [
        ("appendonly yes", "echo appendonly stays off; server --appendonly no\n", " no", " yes"),
        ("appendonly yes", "redis-cli config set appendonly no save ''\n", " no", " yes"),
        ("appendfsync always", "echo appendfsync everysec >> redis.conf\n", "everysec", "always"),
        (
            "appendfsync always",
            "redis-cli config set appendfsync everysec; echo done\n",
            "everysec",
            "always",
        ),
        (
            "appendfsync always",
            "redis-cli config set appendfsync everysec appendonly yes\n",
            "everysec",
            "always",
        ),
        ("appendonly yes", "server --masterauth 'a;b'\n", "--", "--appendonly yes --"),
        ("appendfsync always", "server --appendfsync everysec redis.conf\n", "everysec", "always"),
    ] {
        assert_eq!(after(words, text), text.replace(old, new));
    }
}

#[test]
fn a_comment_at_the_end_of_a_line_is_neither_read_nor_changed() {
    for (words, before, expected) in [
        (
            "appendonly yes",
            "a --save 1 # --appendonly yes\n",
            "a --appendonly yes --save 1 # --appendonly yes\n",
        ),
        ("appendonly yes", "image: redis # --save 1\n", "Nowhere"),
        ("appendonly yes", "a --name 'b #1' --appendonly no # c\n", "a --name 'b #1' --appendonly yes # c\n"),
        ("appendonly yes", "\"a\\\" #1 --appendonly no\"\n", "\"a\\\" #1 --appendonly yes\"\n"),
    ] {
        assert_eq!(after(words, before), expected);
    }
}

#[test]
fn a_template_is_changed_through_its_setting_of_the_same_name() {
    let setting = "\"synchronous_mode\": false,\n";
    let template = "synchronous_mode: {{ synchronous_mode }}\n";
    let both = format!("{setting}{template}");
    assert_eq!(after("synchronous_mode", &both), both.replace("false", "true"));
    assert_eq!(after("synchronous_mode", template), "Nowhere");
    assert_eq!(after("synchronous_mode", &format!("{template}PATRONI_SYNCHRONOUS_MODE: no\n")), "Nowhere");
    assert_eq!(after("synchronous_mode", &both.replace("{{ ", "{{ not ")), "Nowhere");
}

#[test]
fn a_value_may_stand_in_the_next_item_or_in_a_script() {
    for (words, text, old, new) in [
        ("appendonly yes", "- --appendonly\n- \"no\"\n", "\"no", "\"yes"),
        ("appendonly yes", "printf 'port 1\\nappendonly no\\n' > a\n", " no", " yes"),
        ("milliseconds 5000", "REDIS_SENTINEL_DOWN_AFTER_MILLISECONDS: 60000\n", "60000", "5000"),
        ("sync_binlog", "- {name: MYSQL_SYNC_BINLOG, value: '0'}\n", "0", "1"),
        ("wal_sender_timeout", "wal_sender_timeout = 2min\nwal_receiver_timeout = 9000\n", "2min", "10s"),
        ("pc.ignore_sb", "wsrep_provider_options=\"a=1;pc.ignore_sb=TRUE\"\n", "TRUE", "false"),
        ("inter 1s", "  default-server inter 30s fall 2 downinter 9s\n", "30s", "1s"),
        ("w=majority", "URL: mongodb://a,b/shop?replicaSet=rs&w=1\n", "w=1", "w=majority"),
        ("electionTimeout", "rs.initiate({settings: {electionTimeoutMillis: 60000}})\n", "60000", "10000"),
    ] {
        assert_eq!(after(words, text), text.replace(old, new));
    }
}

#[test]
fn a_script_writes_a_new_line_as_it_writes_the_others() {
    for (before, expected) in [
        (
            "printf 'sentinel monitor shop a 1 2\\n' > s\n",
            "printf 'sentinel monitor shop a 1 2\\nsentinel down-after-milliseconds shop 5000\\n' > s\n",
        ),
        (
            "echo \"sentinel monitor shop a 1 2\" > /s && run\n",
            "echo \"sentinel monitor shop a 1 2\" > /s && echo \"sentinel down-after-milliseconds shop 5000\" >> /s && run\n",
        ),
    ] {
        assert_eq!(after("milliseconds 5000", before), expected);
    }
}

#[test]
fn missing_mappings_are_added_around_an_option() {
    for (words, before, expected) in [
        (
            "failsafe_mode",
            "bootstrap: {dcs: {ttl: 9}}\n",
            "bootstrap: {dcs: {failsafe_mode: true, ttl: 9}}\n",
        ),
        ("use_pg_rewind", "dcs: {}\n", "dcs: {postgresql: {use_pg_rewind: true}}\n"),
        (
            "use_pg_rewind",
            "a:\n  dcs:\n    ttl: 9\npostgresql:\n  listen: a\n",
            "a:\n  dcs:\n    postgresql:\n      use_pg_rewind: true\n    ttl: 9\npostgresql:\n  listen: a\n",
        ),
        (
            "sync_interval",
            "jetstream { store_dir: /d }\n",
            "jetstream {sync_interval: always,  store_dir: /d }\n",
        ),
    ] {
        assert_eq!(after(words, before), expected);
    }
}

#[test]
fn the_variable_of_another_program_is_no_option() {
    assert_eq!(after("ttl: 20", "CACHE_TTL: 600\nttl: 20\nloop_wait: 1\nretry_timeout: 1\n"), "Needless");
}

#[test]
fn a_change_can_be_located_without_knowing_the_containers() {
    use super::{Context, Located, changed_text, locate};
    let text = "services:\n  app:\n    restart: 'no'\n  db:\n    command: a --appendonly no\n";
    for (profile, words, old, new) in [
        ("compose", "restart: unless", "'no'", "'unless-stopped'"),
        ("redis", "`appendonly yes`, so", "y no", "y yes"),
    ] {
        let all = &crate::profiles::Catalog::built_in().by_id(profile).unwrap().advice;
        let edits = &all.iter().find(|it| it.change.contains(words)).unwrap().edits;
        let context = Context { member: "app", variables: &Default::default() };
        let Located::Lines(changes) = locate(edits, &[text], &context) else { panic!("{words}") };
        assert_eq!(changed_text(text, 0, &changes), text.replace(old, new));
    }
}

#[test]
fn an_option_is_changed_under_the_name_that_the_file_uses() {
    for (words, text, old, new) in [
        ("replica-priority 100", "redis-server --replica-priority 0\n", " 0", " 100"),
        ("replica-priority 100", "redis-server --slave-priority 0\n", " 0", " 100"),
        ("max-lag", "min-slaves-to-write 1\nmin-slaves-max-lag 9\n", "9", "2"),
        ("validity-factor", "cluster-enabled yes\ncluster-slave-validity-factor 9\n", "9", "0"),
        ("primary_start_timeout", "dcs:\n  master_start_timeout: 9\n", "9", "0"),
        ("slave_net_timeout", "[mysqld]\nreplica_net_timeout = 99\n", "99", "10"),
    ] {
        assert_eq!(after(words, text), text.replace(old, new));
    }
}

#[test]
fn an_option_is_not_added_again_under_its_other_name() {
    let file = "services:\n  db:\n    command: redis-server --replica-priority 0\n";
    let files = [("/p/compose.yaml", file)];
    let case = Case::new("replica-priority 100", &files).of(&["db"], &[]);
    case.running("replica-priority", "0").running("slave-priority", "0").replaces(" 0", " 100");
}

#[test]
fn the_recovery_of_the_relay_log_comes_with_its_purge() {
    let text = "relay_log_recovery = OFF\nrelay_log_purge = OFF\n";
    assert_eq!(after("relay_log_recovery", text), text.replace("OFF", "ON"));
}

#[test]
fn a_member_of_mongodb_that_must_have_the_priority_0_keeps_it() {
    let members = |priority: u8| {
        format!(
            "members: [{{_id: 0, host: 'a:1', priority: {priority}}}, {{ \"priority\": {priority}, \"host\": \"b\", votes: 1 }}, \
             {{host: 'c', priority: 0, hidden: true}}, {{host: 'd', votes: 0, priority: 0}}, {{host: 'e', priority: 0.5}}]\n"
        )
    };
    assert_eq!(after("`priority` above 0", &members(0)), members(1));
}
