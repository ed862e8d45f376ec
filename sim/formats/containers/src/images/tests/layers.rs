//! Tests how layers become a tree.

use super::*;

fn merged(layers: &[Vec<u8>]) -> String {
    files(&Machine::with(layers).store(&["app.tar"]), "app")
}

#[test]
fn upper_layers_change_lower_ones() {
    for (lower, upper, expected) in [
        ("./ ./a=1 d/x=1", "/a=2 d/ d/y=2", "a=2 d/x=1 d/y=2"),
        ("a=1 d/x=1 e/x=1", ".wh.a .wh.d e/.wh.x missing/.wh.x", "e/"),
        ("a=1", "a=2 .wh.a", "a=2"),
        ("d/x=1 d/e/x=1", "d/e/y=2 d/.wh..wh..opq", "d/e/y=2"),
        ("a=1 d/x=1", "a/ d=2", "a/ d=2"),
        ("bin->usr/bin usr/bin/x=1", "bin/y=2 bin/.wh.x", "bin->usr/bin usr/bin/y=2"),
        ("lib->usr/lib usr/lib/x=1", "lib/ lib/.wh..wh..opq lib/y=2", "lib/y=2 usr/lib/x=1"),
        ("a=1 b=>a", "a=2", "a=2 b=1"),
        ("a=1 b->a", "b=2", "a=1 b=2"),
        ("d/up->../../.. d/root->/", "d/up/x=2 d/root/y=2", "d/root->/ d/up->../../.. x=2 y=2"),
    ] {
        assert_eq!(merged(&[layer(lower), layer(upper)]), expected, "{upper}");
    }
}

#[test]
fn a_hard_link_to_a_lower_layer_shares_content_owner_and_mode() {
    let machine = Machine::with(&[layer("a=1"), layer("b=>./a")]);
    let Kind::Directory(root) = &machine.store(&["app.tar"]).image("app").unwrap().root.kind else {
        panic!()
    };
    let a = &root[&b"a"[..]];
    let b = &root[&b"b"[..]];
    assert_eq!(format!("{a:?}"), format!("{b:?}"));
    assert_eq!((b.mode, b.user, b.group, b.modified), (0o4750, 999, 0, 1234));
}

#[test]
fn long_names_special_files_and_missing_padding_are_read() {
    let long = "n".repeat(200);
    let gnu = with_data(EntryType::GNULongName, "././@LongLink", long.as_bytes());
    let pax = with_data(EntryType::XHeader, "pax", format!("210 path={long}\n").as_bytes());
    for extension in [gnu, pax] {
        assert_eq!(merged(&[[extension, layer("short=1")].concat()]), format!("{long}=1"));
    }
    let special =
        [header(EntryType::Char, "null", "", 0), header(EntryType::Fifo, "pipe", "", 0), layer("same=>null")];
    assert_eq!(merged(&[special.concat(), Vec::new()]), "pipe|");
    assert_eq!(merged(&[layer("a=1")[..513].to_vec()]), "a=1");
}

#[test]
fn links_never_reach_the_host() {
    let host = Machine::new();
    host.write("x", "old");
    let link = format!("out->{}", host.0.path().display());
    assert!(merged(&[layer(&link), layer("out/.wh.x out/x=new")]).contains("/x=new"));
    assert_eq!(fs::read(host.path("x")).unwrap(), b"old");
    refuses(
        &Machine::with(&[layer(&link), layer("y=>out/x")]).store(&["app.tar"]),
        "app",
        "not a file of the image",
    );
}

#[test]
fn invalid_and_oversized_layers_are_refused() {
    let named =
        |name: String| [with_data(EntryType::GNULongName, "long", name.as_bytes()), layer("a")].concat();
    for (layer, words) in [
        (layer("a/../../b\x1b"), "`a/../../b\\u{1b}` leads outside"),
        (layer("a=>../b"), "leads outside"),
        (layer("a->a a/b"), "40 symbolic links"),
        (layer("a a/b"), "not a folder"),
        (layer("a/.wh..."), "names no file"),
        (header(Regular, "a", "", 5 << 30), "4 GiB"),
        (header(Regular, "a", "", 5000), "truncated"),
        (named("a".repeat(2 << 20)), "1 MiB"),
        (named("a".repeat(5000)), "4,096 bytes"),
        (named("a/".repeat(200)), "128 nested"),
        (vec![0x28, 0xb5, 0x2f, 0xfd, 0, 0xa8, 1, 0, 0], "zstd window"),
    ] {
        let machine = Machine::with(&[layer]);
        assert!(!refuses(&machine.store(&["app.tar"]), "app", words).is_missing());
        assert!(machine.cache().images().unwrap().is_empty());
    }
}
