use super::{Procedure, Setting};
use crate::profiles::Catalog;
use crate::profiles::edit::Edit;

fn setting(option: &str, value: &str) -> Setting {
    Setting { option: option.to_owned(), value: value.to_owned() }
}

fn procedure(id: &str) -> Procedure {
    let catalog = Catalog::built_in();
    Procedure::of(catalog.by_id(id).expect("it is built in"), catalog)
        .expect("it is valid")
        .expect("it has one")
}

fn live_steps(id: &str, settings: &[Setting]) -> Vec<String> {
    let procedure = procedure(id);
    let rule = &procedure.rules[procedure.rule_for(&settings[0]).expect("a rule fits")];
    rule.set.iter().flat_map(|step| rule.commands(step, settings)).map(|step| step.command()).collect()
}

#[test]
fn every_built_in_file_is_valid() {
    let catalog = Catalog::built_in();
    let files = catalog.products().iter().filter_map(|it| Procedure::of(it, catalog).expect("it is valid"));
    assert!(files.count() >= 8);
}

#[test]
fn steps_are_spelt_as_the_server_expects() {
    let steps = live_steps("valkey", &[setting("appendonly", "yes")]);
    assert_eq!(steps, ["redis CONFIG SET appendonly yes", "redis INFO persistence"]);
    assert_eq!(live_steps("redis", &[setting("save", "")]), ["redis CONFIG SET save \"\""]);
    assert_eq!(live_steps("mariadb", &[setting("sync-binlog", "1")]), ["sql \"SET GLOBAL sync_binlog = 1\""]);
    let steps = live_steps("patroni", &[setting("ttl", "20"), setting("loop_wait", "2")]);
    assert_eq!(steps, ["patronictl edit-config --force -s ttl=20 -s loop_wait=2"]);
}

#[test]
fn a_rule_with_names_fits_no_other_option() {
    let sentinel = procedure("sentinel");
    assert!(sentinel.rule_for(&setting("failover-timeout", "10000")).is_some());
    assert_eq!(sentinel.rule_for(&setting("appendonly", "yes")), None);
}

#[test]
fn a_value_that_a_shell_would_expand_is_not_plain() {
    assert!(setting("save", "900 1").is_plain());
    assert!(!setting("dir", "$(id)").is_plain() && !setting("name", "it's").is_plain());
}

#[test]
fn a_mistake_is_named_with_its_line() {
    let error = |text| {
        let place = firedrill_files::input::Place::of("product.yaml".as_ref());
        let documents = firedrill_files::input::yaml::documents(&Default::default(), text, &place).unwrap();
        Procedure::read(documents[0].cursor()).expect_err("it is wrong").to_string()
    };
    let misspelt = error("options:\n  - set: [{redis: PING, untill: [PONG]}]\n");
    assert!(misspelt.contains("product.yaml:2") && misspelt.contains("`until`"), "{misspelt}");
    assert!(error("switchover: [{redis: PING, sql: SELECT 1}]").contains("exactly one"));
    assert!(error("options: [{names: '('}]").contains("regular expression"));
}

#[test]
fn an_option_counts_only_in_a_container_that_gets_it() {
    let made = |option: &str, to: &str, old, new| {
        Setting::made_by(
            &Edit { option: option.to_owned(), to: to.to_owned(), ..Edit::default() },
            None,
            old,
            new,
        )
    };
    let on = Some(vec![setting("appendonly", "yes")]);
    assert_eq!(made("appendonly", "yes", "redis-server", "redis-server --appendonly yes"), on);
    assert_eq!(made("appendonly", "yes", "", "REDIS_APPENDONLY=yes"), on);
    assert_eq!(made("appendonly", "yes", "appendonly no\r\n", "appendonly no\r\n# appendonly yes\r\n"), None);
    assert_eq!(made("appendonly", "yes", "appendonly yes", "appendonly yes\nsave 1 1"), None);
    assert_eq!(
        made("save", "\"\"", "--save 1 1 --dir /", "--save  --dir /"),
        Some(vec![setting("save", "")])
    );
    let in_group = made("failover-timeout *", "9", "", "sentinel failover-timeout shop 9");
    assert_eq!(in_group, Some(vec![setting("failover-timeout", "9")]));
}

#[test]
fn a_pattern_gives_the_option_that_it_has_replaced() {
    let edit =
        |find: &str, to: &str| Edit { find: Some(find.to_owned()), to: to.to_owned(), ..Edit::default() };
    let sync = edit(r"(sync[-_]binlog\s*=\s*)0", "${1}1");
    let made = Setting::made_by(&sync, None, "mysqld --sync-binlog=0", "mysqld --sync-binlog=1");
    assert_eq!(made, Some(vec![setting("sync-binlog", "1")]));
    assert_eq!(Setting::made_by(&sync, None, "mysqld", "mysqld --log-bin"), None);
    assert_eq!(Setting::made_by(&edit(" --no-fsync", ""), None, "etcd --no-fsync", "etcd"), Some(Vec::new()));
}

#[test]
fn values_are_compared_by_their_meaning() {
    for (value, reported) in
        [("true", "on"), ("ON", "1"), ("1GB", "1024MB"), ("64mb", "67108864"), ("10000", "10s")]
    {
        assert!(setting("a", value).has_value(reported), "{value}");
    }
    for (value, reported) in [("yes", "no"), ("1", "2"), ("1", "1000"), ("10s", "1min"), ("always", "")] {
        assert!(!setting("a", value).has_value(reported), "{value}");
    }
}
