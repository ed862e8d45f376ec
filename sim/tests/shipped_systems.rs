//! Tests the systems that `new --system` writes.

use crate::user::Folder;

#[test]
fn a_system_is_written_by_its_name_and_a_wrong_name_lists_all() {
    let folder = Folder::new("shipped-system");
    folder.says("new --system mysq --out drills", 2, &["`mysq`", "galera, mongodb, mysql, nats"]);
    let report = folder.json("new --system etcd --out drills --rto 8s --rpo 0 --format json");
    assert_eq!((&report["read"][0], &report["rto_ms"]), (&"etcd".into(), &8_000.into()));
    folder.says("list drills --plain", 0, &["process-killed", "unsafe-settings"]);
    folder.says("new --system etcd --out drills", 2, &["exists already", "--update"]);
}

#[test]
fn an_update_finds_a_description_of_the_user_from_another_folder() {
    let folder = Folder::new("own-system");
    let description = |port: u16| {
        let process = serde_json::json!({"port": port, "command": "serve"});
        serde_json::json!({"programs": {"client": "etcd", "machines": {"db": {"processes": {"db": process}}}}}).to_string()
    };
    folder.write("mine/deployment.json", &description(1111));
    folder.says("new --system ./mine --out drills", 0, &["1 data node", "firedrill run drills --real"]);
    folder.write("mine/deployment.json", &description(2222));
    let update = folder.command("new --update --out .").current_dir(folder.0.join("drills")).output();
    assert!(update.expect("the program is built").status.success());
    assert!(folder.read("drills/deployment.json").contains("2222"));
}
