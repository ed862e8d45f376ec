//! Tests formats, names and platforms.

use super::*;
use crate::images::reference::Reference;

#[test]
fn references_are_normalised_as_in_docker() {
    let full = |text: &str| Reference::parse(text).map(|reference| reference.full());
    for name in ["redis", "library/redis:latest", "docker.io/redis", "index.docker.io/library/redis"] {
        assert_eq!(full(name).unwrap(), "docker.io/library/redis:latest");
    }
    assert_eq!(full("localhost:5000/a__b").unwrap(), "localhost:5000/a__b:latest");
    let digest = Digest::of(b"");
    assert_eq!(full(&format!("a/b:7@{digest}")).unwrap(), format!("docker.io/a/b@{digest}"));
    for name in ["", "Redis", "redis:", "--help", "-a.b/c", "../a", "a b", "a@sha256:12"] {
        assert_eq!(full(name), None, "{name}");
    }
    let is_local = |name| Reference::parse(name).unwrap().is_on_loopback();
    assert!(is_local("127.0.0.1:5000/a") && is_local("[::1]/a") && !is_local("localhost.example/a"));
}

#[test]
fn every_format_gives_the_same_image() {
    for compress in [<[u8]>::to_vec, gzip, zstd] {
        let machine = Machine::new();
        machine.index(
            "oci",
            machine.manifest("oci", ARCHITECTURE, "a=1", compress),
            json!({REF_NAME: "app:1"}),
        );
        let mut archive = tar::Builder::new(Vec::new());
        archive.append_dir_all(".", machine.path("oci")).unwrap();
        machine.write("all/new", compress(&archive.into_inner().unwrap()));
        machine.write("all/old", compress(&saved("app:1", &[layer("a=1")])));
        machine.write("all/README", "text");
        for path in ["oci", "all/new", "all/old", "all"] {
            let image = machine.store(&[path]).image("app:1").unwrap();
            assert_eq!(listing(&image), "a=1");
            assert_eq!(image.digest, Digest::of(&config(ARCHITECTURE, &[layer("a=1")])).to_string());
            machine.cache().clear().unwrap();
        }
    }
}

#[test]
fn the_defaults_of_an_image_are_read() {
    let config = Machine::with(&[]).store(&["app.tar"]).image("app").unwrap().config.clone();
    assert_eq!(
        [&config.command[0], &config.environment["A"], &config.user, &config.volumes[0], &config.stop_signal],
        ["serve", "b=c", "db", "/data", "SIGINT"]
    );
    assert_eq!(config.ports, [80, 6379]);
    let check = config.health_check.unwrap();
    assert_eq!((check.interval.unwrap().as_secs(), check.timeout), (2, None));
}

#[test]
fn a_layout_names_its_images_in_several_ways() {
    for (folder, annotations, name, other) in [
        ("x", json!({REF_NAME: "docker.io/library/redis:7"}), "redis:7", "redis"),
        ("x", json!({REF_NAME: "redis"}), "redis", "redis:7"),
        ("x", json!({REF_NAME: "localhost/app:1"}), "app:1", "app:2"),
        ("x", json!({REF_NAME: "7", "io.containerd.image.name": "docker.io/a/b:7"}), "a/b:7", "x:7"),
        ("redis", json!({REF_NAME: "7"}), "redis:7", "bitnami/redis:7"),
        ("bitnami_redis-7.2", json!(null), "bitnami/redis:7.2", "bitnami/redis:7"),
    ] {
        let machine = Machine::new();
        machine.index(folder, machine.manifest(folder, ARCHITECTURE, "a=1", gzip), annotations);
        assert_eq!(files(&machine.store(&[folder]), name), "a=1");
        assert!(refuses(&machine.store(&[folder]), other, "was not found").is_missing());
    }
}

#[test]
fn the_hosts_platform_is_chosen_from_an_index() {
    let machine = Machine::new();
    let other = machine.manifest("x", OTHER, "a=other", gzip);
    let own = machine.manifest("x", ARCHITECTURE, "a=own", gzip);
    let attestation =
        json!({"digest": Digest::of(b""), "platform": {"os": "unknown", "architecture": "unknown"}});
    let index = machine.blob("x", json!({"manifests": [attestation, other, own]}).to_string());
    machine.index("x", index.clone(), json!({REF_NAME: "app"}));
    for name in ["app", &format!("app:9@{}", index["digest"].as_str().unwrap())] {
        assert_eq!(files(&machine.store(&["x"]), name), "a=own");
    }
    machine.index(
        "x",
        machine.blob("x", json!({"manifests": [attestation, other]}).to_string()),
        json!({REF_NAME: "app"}),
    );
    refuses(&machine.store(&["x"]), "app", &format!("is for linux/{OTHER}, but only linux/{ARCHITECTURE}"));
}

#[test]
fn a_change_to_any_blob_is_noticed() {
    let machine = Machine::new();
    machine.index("x", machine.manifest("x", ARCHITECTURE, "a=1", gzip), json!({REF_NAME: "app"}));
    for path in crate::images::cache::paths_in(&machine.path("x/blobs/sha256")).unwrap() {
        let original = fs::read(&path).unwrap();
        // In a layer, this byte belongs to gzip's time stamp, which no other check covers.
        fs::write(&path, [&original[..4], b"X", &original[5..]].concat()).unwrap();
        refuses(&machine.store(&["x"]), "app", "its digest is");
        fs::write(&path, original).unwrap();
    }
    let archive = String::from_utf8(saved("app", &[layer("a=right")])).unwrap();
    machine.write("app.tar", archive.replace("right", "wrong"));
    refuses(&machine.store(&["app.tar"]), "app", "layer 1 of 1: the content is damaged");
}

#[test]
fn missing_ambiguous_and_truncated_images_are_explained() {
    let machine = Machine::new();
    machine.write("all/one", saved("redis:7", &[layer("a=1")]));
    machine.write("all/two", saved("redis:7", &[layer("a=2")]));
    machine.write("all/three", saved("bitnami/redis:7", &[]));
    machine.write("all/root", layer("a=1"));
    for words in ["similar images: redis:7, bitnami/redis:7\n", "`docker pull redis:8`", "root was skipped"] {
        assert!(refuses(&machine.store(&["all"]), "redis:8", words).is_missing());
    }
    refuses(&machine.store(&["all"]), "redis:7", "different images");
    assert_eq!(files(&machine.store(&["all/two", "all"]), "redis:7"), "a=2");
    refuses(&machine.store(&["all/root"]), "redis:7", "not an OCI layout");
    refuses(&machine.store(&["none"]), "redis:7", "does not exist");
    machine.write("cut/one", &saved("redis:7", &[])[..600]);
    refuses(&machine.store(&["cut"]), "redis:7", "truncated");
}
