//! Tests how settings are found and changed without a profile.

use super::*;

fn with_context<T>(files: &[(&str, &str)], act: impl FnOnce(&[&str], &Surroundings<'_>) -> T) -> T {
    let context = Surroundings {
        paths: &Vec::from_iter(files.iter().map(|(path, _)| Path::new(path))),
        variables: &BTreeMap::new(),
        containers: &[],
        bystanders: &[],
        syntax: None,
    };
    act(&Vec::from_iter(files.iter().map(|(_, text)| *text)), &context)
}

fn listed(text: &str) -> Vec<String> {
    let all = with_context(&[("/a", text)], written_in);
    all.iter().map(|it| format!("{}={}", it.name, it.value)).collect()
}

fn after(text: &str, name: &str, edit: impl Fn(&Written) -> Edit) -> String {
    with_context(&[("/a", text)], |texts, context| {
        let all = written_in(texts, context);
        let own = all.iter().find(|it| it.name == name).unwrap_or_else(|| panic!("{name} is not in {all:?}"));
        let Located::Lines(changes) = locate_in(&[edit(own)], texts, context) else { panic!("{text}") };
        changed_text(text, 0, &changes)
    })
}

#[test]
fn settings_are_found_in_each_syntax() {
    for (text, settings) in [
        ("# a 1\nsave 60 1\nb = 'x'\n", &["save=60 1", "b=x"][..]),
        ("timeout connect 4s\ntimeout client 30m\n", &["timeout connect=4s", "timeout client=30m"]),
        ("  server a a:1 check inter 3s fall 2\n", &["inter=3s", "fall=2"]),
        (
            "dcs:\n  ttl: 20\n  tags: {nofailover: true, b: 2}\n  list: [a]\n",
            &["ttl=20", "nofailover=true", "b=2"],
        ),
        ("exec db --a 1 --b=2 --c -c d=4 && sleep 9\n", &["a=1", "b=2", "c=", "d=4", "sleep=9"]),
        ("set -e\nmkdir x\necho \"a 1\" >> f\nexport B=2\n", &["a=1", "B=2"]),
        ("- name: A\n  value: \"1\"\n- {name: B, value: two}\n", &["A=1", "B=two"]),
        ("- --a\n- \"yes\"\n- --b=1\n", &["a=yes", "b=1"]),
        ("options = \"evs.a=PT5S; pc.b=true\"\n", &["evs.a=PT5S", "pc.b=true"]),
        ("set -e\npg_ctl promote\ncat > f <<END\na 1\nEND\nrun it\n", &["a=1"]),
        ("db --a ${A:-7}\n", &["a=7"]),
    ] {
        assert_eq!(listed(text), settings, "{text}");
    }
}

#[test]
fn a_removal_leaves_the_rest_valid() {
    for (text, name, rest) in [
        ("rename A \"\"\r\nrename B \"\"\r\n", "rename B", "rename A \"\"\r\n"),
        ("db --a 1 --b x \"\" --c\n", "b", "db --a 1 --c\n"),
        ("[sh, -c, \"db --a 1 --b 2\"]\n", "b", "[sh, -c, \"db --a 1\"]\n"),
        ("[\"db\", \"--a\", \"1\", \"--b\"]\n", "a", "[\"db\", \"--b\"]\n"),
        ("[\"--a=1\", \"--b\"]\n", "a", "[\"--b\"]\n"),
        ("[db, --a, \"1\", --b]\n", "a", "[db, --b]\n"),
        ("db --a 1 \\\n  --b 2\nnext x\n", "b", "db --a 1\nnext x\n"),
        ("- db\n- --a\n- \"1\"\n- --b\n", "a", "- db\n- --b\n"),
        ("command: [etcd, --a]\n", "a", "command: [etcd]\n"),
        ("a: b\nETCD_A: 1 # fast\n", "ETCD_A", "a: b\n"),
        ("tags: {a: 1, b: 2}\n", "a", "tags: {b: 2}\n"),
        ("- name: A\n  value: b\n- name: C\n  value: d\n", "A", "- name: C\n  value: d\n"),
        ("server a a:1 inter 3s fall 2\n", "inter", "server a a:1 fall 2\n"),
    ] {
        assert_eq!(after(text, name, Written::removal), rest);
    }
}

#[test]
fn a_new_value_replaces_only_the_last_word() {
    for (text, name, changed) in [
        ("s wait shop 40\ns other shop 40\n", "s wait", "s wait shop 5\ns other shop 40\n"),
        ("A=\"40\"\nB=40\n", "A", "A=\"5\"\nB=40\n"),
        ("a:\n  wait: 40\nb:\n  wait: 2\n", "wait", "a:\n  wait: 5\nb:\n  wait: 2\n"),
        ("db --a=${A:-40}\n", "a", "db --a=${A:-5}\n"),
    ] {
        assert_eq!(after(text, name, |it| it.assignment("5")), changed);
    }
}
