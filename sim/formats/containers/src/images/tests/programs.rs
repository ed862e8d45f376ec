//! Tests the use of Docker, Podman and skopeo.

use super::*;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// An engine whose store is `local.tar`, and whose registry is `remote.tar`.
const ENGINE: &str = r#"#!/bin/sh
cd "$(dirname "$0")/.." && echo "$*" >> calls
[ -p /dev/stdout ] && [ -p /dev/stderr ] || { echo "a snap cannot write to the cache" >&2; exit 1; }
case $1 in
  image) [ -f local.tar ] && cksum local.tar || { echo "No such image" >&2; exit 1; } ;;
  save) cat local.tar ;;
  pull) cp remote.tar local.tar || { echo "access denied" >&2; exit 1; } ;;
esac"#;

impl Machine {
    fn shell(&self, script: &str) {
        let output = Command::new("sh").args(["-ec", script]).current_dir(&self.0).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }

    fn with_engine(name: &str) -> Machine {
        let machine = Machine::new();
        machine.write("engine", ENGINE);
        // A file that this process wrote may still be open in another test's child, and could then not be executed.
        machine.shell(&format!("mkdir bin; install engine bin/{name}"));
        machine
    }

    fn pulling(&self) -> Store {
        Store::new(&[], true).apart(self.cache(), self.path("bin"))
    }

    fn calls(&self, words: &str) -> usize {
        fs::read_to_string(self.path("calls")).unwrap().matches(words).count()
    }
}

#[test]
fn an_image_is_exported_again_only_after_it_was_rebuilt() {
    for engine in ["docker", "podman"] {
        let machine = Machine::with_engine(engine);
        for (content, exports) in [("a=1", 1), ("a=1", 1), ("a=2", 2)] {
            machine.write("local.tar", saved("app", &[layer(content)]));
            assert_eq!(files(&machine.store(&[]), "app"), content);
            assert_eq!(machine.calls("save "), exports);
        }
        fs::remove_file(machine.path("local.tar")).unwrap();
        assert_eq!(files(&machine.store(&[]), "app"), "a=2");
    }
}

#[test]
fn a_cached_tag_is_refused_while_its_engine_is_stopped() {
    let machine = Machine::with_engine("docker");
    machine.write("local.tar", saved("app", &[layer("a=1")]));
    assert_eq!(files(&machine.store(&[]), "app"), "a=1");
    machine.write("engine", "#!/bin/sh\necho Cannot connect to the Docker daemon >&2; exit 1");
    machine.shell("install engine bin/docker");
    refuses(&machine.store(&[]), "app", "may be out of date");
    assert_eq!(files(&machine.store(&["local.tar"]), "app"), "a=1");
}

#[test]
fn a_pull_follows_a_tag_that_has_moved_in_the_registry() {
    const SKOPEO: &str = r#"#!/bin/sh
cd "$(dirname "$0")/.." && echo "$*" >> calls && for last; do :; done
case $5 in inspect) cat config ;; copy) cp copy/* "${last#dir:}" ;; esac"#;
    let machine = Machine::new();
    machine.write("engine", SKOPEO);
    machine.shell("mkdir bin; install engine bin/skopeo");
    machine.write("copy/version", "Directory Transport Version: 1.1");
    for (content, downloads) in [("a=1", 1), ("a=1", 1), ("a=2", 2)] {
        let parts = [config(ARCHITECTURE, &[layer(content)]), layer(content)];
        let digests = parts.each_ref().map(|bytes| Digest::of(bytes));
        for (digest, bytes) in digests.iter().zip(&parts) {
            machine.write(&format!("copy/{}", digest.digits()), bytes);
        }
        machine.write("config", &parts[0]);
        let manifest = json!({"config": {"digest": digests[0]}, "layers": [{"digest": digests[1]}]});
        machine.write("copy/manifest.json", manifest.to_string());
        assert_eq!(files(&machine.pulling(), "app"), content);
        assert_eq!(machine.calls(" copy "), downloads);
    }
}

#[test]
fn podman_does_not_give_an_image_of_another_repository() {
    // Like Podman, this script takes any image whose name ends with the one that it is asked for.
    const PODMAN: &str = r#"#!/bin/sh
cd "$(dirname "$0")/.." && for name; do :; done
file=$(find store -path "*/$name" | head -n 1)
[ -n "$file" ] || { echo "image not known" >&2; exit 1; }
case $1 in image) cksum "$file" ;; save) cat "$file" ;; esac"#;
    let machine = Machine::new();
    machine.write("engine", PODMAN);
    machine.shell("mkdir bin; install engine bin/podman");
    let add = |name: &str, content| machine.write(&format!("store/{name}"), saved("app", &[layer(content)]));
    add("docker.io/bitnami/app:1", "a=bitnami");
    refuses(&machine.store(&[]), "app:1", "podman: image not known");
    add("docker.io/library/app:1", "a=hub");
    assert_eq!(files(&machine.store(&[]), "app:1"), "a=hub");
    add("localhost/app:1", "a=built");
    assert_eq!(files(&machine.store(&[]), "app:1"), "a=built");
    assert_eq!(files(&machine.store(&[]), "docker.io/library/app:1"), "a=hub");
}

#[test]
fn only_a_missing_image_is_pulled_and_only_on_request() {
    refuses(&Machine::new().pulling(), "app", "none is installed");
    let machine = Machine::with_engine("docker");
    refuses(&machine.pulling(), "app", "docker cannot pull it: access denied");
    machine.write("remote.tar", saved("app", &[layer("a=1")]));
    refuses(&machine.store(&[]), "app", "docker: No such image");
    for _ in 0..2 {
        assert_eq!(files(&machine.pulling(), "app"), "a=1");
        assert_eq!(
            machine.calls(&format!("pull --platform linux/{ARCHITECTURE} docker.io/library/app:latest")),
            2
        );
    }
}

/// Writes an index for linux/amd64 and linux/arm64 into the layout `x`, and returns its descriptor.
fn two_platforms(machine: &Machine) -> Value {
    let foreign = json!({"digest": Digest::of(b""), "platform": {"os": "linux", "architecture": OTHER}});
    let own = machine.manifest("x", ARCHITECTURE, "a=1", <[u8]>::to_vec);
    let mut index = machine.blob("x", json!({"manifests": [own, foreign]}).to_string());
    index["annotations"] = json!({REF_NAME: "app"});
    index
}

#[test]
fn an_image_that_docker_exports_in_part_is_downloaded_by_its_digest() {
    let parts = [config(ARCHITECTURE, &[layer("a=1")]), layer("a=1")].map(|bytes| Digest::of(&bytes));
    for missing in &parts {
        let machine = Machine::new();
        let index = two_platforms(&machine);
        let id = index["digest"].as_str().unwrap();
        machine.write("x/index.json", json!({"manifests": [index]}).to_string());
        let manifest = json!({"config": {"digest": parts[0]}, "layers": [{"digest": parts[1]}]});
        machine.write("copy/manifest.json", manifest.to_string());
        machine.write("copy/version", "Directory Transport Version: 1.1");
        let start = "#!/bin/sh\ncd \"$(dirname \"$0\")/..\" && echo \"$*\" >> calls\n";
        machine.write("docker", format!("{start}case $1 in image) echo {id} ;; save) tar cC x . ;; esac"));
        machine.write("skopeo", format!("{start}for last; do :; done; cp copy/* \"${{last#dir:}}\""));
        let blob = missing.digits();
        machine.shell(&format!(
            "cp x/blobs/sha256/* copy; rm x/blobs/sha256/{blob}; install -Dt bin docker skopeo"
        ));
        refuses(&machine.store(&[]), "app", "from docker is incomplete");
        assert_eq!(files(&machine.pulling(), "app"), "a=1");
        assert_eq!(
            (machine.calls(&format!("docker://docker.io/library/app@{id}")), machine.calls("library/app:")),
            (1, 0)
        );
        assert_eq!(files(&machine.store(&[]), "app"), "a=1");
    }
}

#[test]
fn a_signature_beside_an_exported_image_is_not_taken_for_it() {
    for sign in ["subject", "type", "name"] {
        let machine = Machine::with_engine("docker");
        let mut index = two_platforms(&machine);
        let mut payload = machine.blob("x", "{}");
        if sign == "type" {
            payload["mediaType"] = json!("application/vnd.dev.cosign.simplesigning.v1+json");
        }
        let config = machine.blob("x", config("", &[b"{}".to_vec()]));
        let mut signature = machine.blob("x", json!({"config": config, "layers": [payload]}).to_string());
        if sign == "subject" {
            signature["annotations"] = json!({"io.containerd.manifest.subject": index["digest"]});
        }
        if sign != "name" {
            index["annotations"].take();
        }
        machine.write("x/index.json", json!({"manifests": [index, signature]}).to_string());
        machine.shell("tar cf local.tar -C x .");
        assert_eq!(files(&machine.store(&[]), "app"), "a=1", "{sign}");
    }
}

#[test]
fn a_large_export_arrives_whole_although_a_helper_keeps_the_pipes_open() {
    let machine = Machine::with_engine("docker");
    let content = format!("a={}", "0123456789".repeat(100_000));
    machine.write("local.tar", saved("app", &[layer(&content)]));
    // The helper ends when the test removes its folder.
    machine.write("engine", format!("{ENGINE}\nwhile [ -f calls ]; do sleep 0.1; done &"));
    machine.shell("install engine bin/docker");
    assert!(files(&machine.store(&[]), "app") == content);
}

#[test]
#[cfg(target_os = "linux")]
fn an_export_ends_when_firedrill_is_killed() {
    const FOLDER: &str = "FIREDRILL_TEST_EXPORT";
    if let Some(folder) = std::env::var_os(FOLDER).map(PathBuf::from) {
        let store = Store::new(&[], false).apart(Cache::at(&folder.join("cache")), folder.join("bin"));
        return drop(store.image("app"));
    }
    let machine = Machine::with_engine("docker");
    // The engine holds a named pipe open for as long as it runs, and leaves a file if it runs to its end.
    let export = "exec 3> alive; sleep 10 3>&-; touch survived";
    machine.write("engine", ENGINE.replace("cat local.tar", export));
    machine.shell("install engine bin/docker; mkfifo alive; touch local.tar");
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .arg("an_export_ends_when_firedrill_is_killed")
        .env(FOLDER, machine.path(""))
        .stdout(Stdio::null());
    let mut firedrill = command.spawn().unwrap();
    let alive = fs::File::open(machine.path("alive")).unwrap();
    firedrill.kill().and_then(|()| firedrill.wait()).unwrap();
    std::io::read_to_string(alive).unwrap();
    assert!(!machine.path("survived").exists());
}

struct Registry(Child);

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "needs umoci, skopeo and docker-registry"]
fn images_of_umoci_and_skopeo_are_read_and_pulled_from_a_registry() {
    let machine = Machine::new();
    machine.write("registry.yml", "{version: 0.1, storage: {inmemory: {}}, http: {addr: '127.0.0.1:0'}}");
    let mut command = Command::new("docker-registry");
    command.arg("serve").arg(machine.path("registry.yml")).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut registry = Registry(command.spawn().unwrap());
    let mut log = BufReader::new(registry.0.stderr.take().unwrap()).lines().map_while(Result::ok);
    let address =
        log.find_map(|line| Some(line.split_once("listening on ")?.1.split('"').next()?.to_owned())).unwrap();
    std::thread::spawn(move || log.count());
    machine.shell(&format!(
        "mkdir bin files; ln -s \"$(command -v skopeo)\" bin; printf 1 > files/a; printf 2 > files/b
        umoci init --layout app; umoci new --image app:1
        umoci insert --rootless --image app:1 files /d; umoci insert --rootless --image app:1 --whiteout /d/b
        skopeo copy oci:app:1 docker-archive:old.tar:app:1
        skopeo copy oci:app:1 oci-archive:new.tar:docker.io/library/app:1
        skopeo copy --dest-compress-format zstd docker-archive:old.tar oci:zstd:app:1
        skopeo copy --dest-tls-verify=false --format v2s2 --digestfile digest oci:app:1 docker://{address}/app:1"
    ));
    for path in ["app", "old.tar", "new.tar", "zstd"] {
        assert_eq!(files(&machine.store(&[path]), "app:1"), "d/a=1", "{path}");
        machine.cache().clear().unwrap();
    }
    let digest = fs::read_to_string(machine.path("digest")).unwrap();
    for name in [format!("{address}/app:1"), format!("{address}/app:1@{digest}")] {
        refuses(&machine.store(&[]), &name, "--pull");
        assert_eq!(files(&machine.pulling(), &name), "d/a=1");
        assert_eq!(files(&machine.store(&[]), &name), "d/a=1");
    }
    refuses(&machine.pulling(), &format!("{address}/app:2"), "manifest unknown");
}
