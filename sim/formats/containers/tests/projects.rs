//! Reads whole projects. The importer's tests cover the merging of files in more detail.

use firedrill_containers::compose::{Condition, NetworkMode, Project, Request, Restart, Source, load};
use serde_json::json;
use std::time::Duration;

/// Loads `compose.yaml` with this text, in a folder `My Shop` that also has the other files.
fn with_files(text: &str, others: &[(&str, &str)]) -> Result<Project, String> {
    let temporary = tempfile::tempdir().expect("there is room");
    let folder = temporary.path().join("My Shop");
    std::fs::create_dir(&folder).expect("there is room");
    for (name, text) in others.iter().chain(&[("compose.yaml", text)]) {
        std::fs::write(folder.join(name), text).expect("there is room");
    }
    let variables = [("TAG", "7.0"), ("KEY", "Hush-4711"), ("UNUSED", "1")]
        .map(|(name, value)| (name.into(), value.into()));
    let request = Request {
        files: vec![folder.join("compose.yaml")],
        variables: variables.into(),
        ..Request::default()
    };
    load(&request).map_err(|error| error.to_string())
}

/// Loads a project of which everything must be honoured.
fn honoured(text: &str, others: &[(&str, &str)]) -> Project {
    let project = with_files(text, others).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(project.not_honoured, []);
    project
}

#[test]
fn variables_have_the_values_that_compose_gives_them() {
    let text = "services:
  db:
    build: .
    command: serve --requirepass $KEY 'a b' ${NONE} $$HOME
    entrypoint: ''
    env_file: [db.env, {path: absent.env, required: false}]
    environment: {A: True, B: yes, C: 7.0, D: $VERSION, E: $COMPOSE_PROJECT_NAME, GONE: , G: 010}
";
    let project = honoured(text, &[(".env", "VERSION=$TAG\r\n"), ("db.env", "\u{feff}A=1\nF=${B}\nGONE=1")]);
    let db = &project.services[0];
    assert_eq!((&*db.image, db.is_built, db.place_of("command").line), ("myshop-db", true, 4));
    assert_eq!(
        json!([db.entrypoint, db.command]),
        json!([[], ["serve", "--requirepass", "Hush-4711", "a b", "$HOME"]])
    );
    assert_eq!(
        json!(db.environment),
        json!({"A": "true", "B": "yes", "C": "7", "D": "7.0", "E": "myshop", "F": "yes", "G": "8"})
    );
    let names = json!([db.unset_environment, project.shell_variables, project.unset_variables]);
    assert_eq!(names, json!([["GONE"], ["KEY", "TAG"], ["NONE"]]));
    assert_eq!(project.passwords.hide("AUTH Hush-4711"), "AUTH ***");
    assert_eq!(project.files.len(), 3);
}

#[test]
fn policies_limits_and_hints_are_typed() {
    let text = "x-firedrill: {share: 0.5}
services:
  db:
    image: db
    restart: always
    stop_grace_period: 1m1.5s
    healthcheck: {test: ping, interval: 500ms, timeout: 0s, retries: '2'}
    read_only: 'false'
    cap_add: [cap_net_admin]
    security_opt: ['no-new-privileges:true', 'label:disable']
    deploy:
      replicas: 3
      restart_policy: {condition: on-failure, max_attempts: 4, delay: 5s}
      resources: {limits: {cpus: '0.5', memory: 1.5G}}
    x-firedrill: {port: 80, args: [a=b, no]}
";
    let project = honoured(text, &[]);
    let db = &project.services[0];
    let check = &project.services[0].healthcheck;
    assert_eq!((db.restart, db.replicas), (Restart::OnFailure(Some(4)), 3));
    assert_eq!(db.stop_grace_period, Some(Duration::from_millis(61_500)));
    assert_eq!(
        (check.interval, check.timeout, check.retries),
        (Some(Duration::from_millis(500)), None, Some(2))
    );
    assert_eq!(json!([check.test, db.cap_add]), json!([["CMD-SHELL", "ping"], ["NET_ADMIN"]]));
    assert_eq!(
        (db.read_only, db.no_new_privileges, db.cpu_limit, db.memory_limit),
        (false, true, Some(0.5), Some(3 << 29))
    );
    assert_eq!(
        json!([project.hints, db.hints]),
        json!([{"share": 0.5}, {"port": 80, "args": ["a=b", "no"]}])
    );
}

#[test]
fn mounts_are_resolved_and_an_override_replaces_them_by_target() {
    let text = "services:
  db:
    image: db
    volumes: ['./old:/a', '$PWD/conf:/b/:ro,z', /c]
    tmpfs: /d:size=1k,mode=700,uid=9
    configs: [{source: e, mode: 0440, uid: '7'}]
    secrets: [key]
volumes: {data: }
configs: {e: {content: tag $TAG}}
secrets: {key: {file: key.txt}}
";
    let later =
        "services: {db: {volumes: [{type: volume, source: data, target: /a, volume: {nocopy: true}}]}}";
    let project = honoured(text, &[("compose.override.yaml", later), ("key.txt", "From-A-File\n")]);
    let bind = |name| Source::Bind { path: project.files[0].with_file_name(name) };
    let mounts = project.services[0]
        .mounts
        .iter()
        .map(|mount| (&*mount.target, mount.source.clone(), mount.read_only));
    let expected = [
        ("/a", Source::Volume { name: "data".into(), no_copy: true }, false),
        ("/b", bind("conf"), true),
        ("/c", Source::Anonymous { no_copy: false }, false),
        ("/d", Source::Tmpfs { size: Some(1024), mode: Some(0o700), uid: 9, gid: 0 }, false),
        ("/e", Source::Content { text: "tag 7.0".into(), mode: 0o440, uid: 7, gid: 0 }, false),
        ("/run/secrets/key", bind("key.txt"), true),
    ];
    assert_eq!(mounts.collect::<Vec<_>>(), expected);
    assert!(project.passwords.iter().any(|password| password == "From-A-File"));
}

#[test]
fn networks_and_references_are_resolved() {
    let text = "name: store
services:
  a:
    image: a
    container_name: first
    networks: {back: {ipv4_address: 10.1.0.5, aliases: [db]}, default: {priority: 5}}
    ports: ['127.0.0.1:80-81:90-91', {target: 53, protocol: udp}]
    extra_hosts: ['x:10.0.0.1', 'y=[::1]']
  b: {image: b, network_mode: 'container:first'}
  c:
    image: c
    links: ['a:main']
    volumes_from: ['b:ro']
    depends_on: {a: {condition: service_healthy}, d: {required: false}, e: }
  d: {image: d, profiles: [debug]}
  e: {image: e, scale: 0}
networks: {back: {driver: bridge, ipam: {config: [{subnet: 10.1.0.0/24, gateway: 10.1.0.254}]}}, idle: }
";
    let project = honoured(text, &[]);
    let [a, b, c] = &project.services[..] else { panic!("{project:?}") };
    assert_eq!(
        Vec::from_iter(project.networks.values().map(|network| &network.name)),
        ["store_back", "store_default"]
    );
    assert_eq!(project.networks["back"].gateway, Some([10, 1, 0, 254].into()));
    assert_eq!((&*a.networks[0].network, a.networks[1].address), ("default", Some([10, 1, 0, 5].into())));
    let ports = Vec::from_iter(a.ports.iter().map(|port| (port.published, port.target, port.is_udp)));
    assert_eq!(ports, [(Some(80), 90, false), (Some(81), 91, false), (None, 53, true)]);
    assert_eq!(json!(a.extra_hosts), json!([["x", "10.0.0.1"], ["y", "::1"]]));
    assert_eq!((&b.network_mode, b.networks.len()), (&NetworkMode::Service("a".into()), 0));
    let waits = Vec::from_iter(c.depends_on.iter().map(|on| (&*on.service, on.condition)));
    assert_eq!(waits, [("a", Condition::Healthy), ("b", Condition::Started)]);
    assert_eq!((&*c.links[0].alias, c.volumes_from[0].read_only), ("main", true));
}

#[test]
fn every_other_key_is_listed_with_its_line() {
    let text = "services:
  db:
    image: db
    restrat: always
    sysctls:
      - net.core.somaxconn=1024
      - net.ipv4.tcp_retries2=5
    pre_stop: [{command: bye}]
";
    let project = with_files(text, &[]).expect("it is valid");
    let lines = [project.not_honoured, project.without_effect]
        .map(|all| Vec::from_iter(all.iter().map(|item| item.place.line)));
    assert_eq!(lines, [vec![4, 7, 8], vec![6]]);
}

#[test]
fn what_compose_refuses_is_an_error_with_its_line() {
    for (keys, message) in [
        ("depends_on: [b]", "no service `b`"),
        ("links: [a]", "wait for each other: a"),
        ("pid: 'service:a'", "wait for each other: a"),
        ("provider: {type: cloud}", "cannot be simulated"),
        ("volumes: ['data:/data']", "`data` is not defined"),
        ("volumes: ['d:/data']", "drive of Windows"),
        ("volumes: ['C:/conf:/data']", "drive of Windows"),
        ("volumes: ['./a:data']", "absolute path"),
        ("volumes: ['$NONE:/data']", "variables are set"),
        ("networks: [back]", "network is not defined"),
        ("networks: {default: {ipv4_address: 10.0.0.2}}", "not in the subnet"),
        ("stop_grace_period: 10", "with a unit"),
        ("ports: [70000]", "ports such as"),
        ("restart: sometimes", "unless-stopped"),
        ("healthcheck: {test: [ping]}", "CMD-SHELL"),
        ("env_file: absent.env", "absent.env is not here"),
        ("extends: {file: absent.yaml, service: a}", "absent.yaml is not here"),
        ("scale: 2, container_name: one", "one name"),
        ("environment: {PASSWORD: $KEY}, links: [$KEY]", "no service `***`"),
    ] {
        let error = with_files(&format!("services:\n  a: {{image: a, {keys}}}"), &[]).expect_err(keys);
        assert!(error.contains("compose.yaml:2: ") && error.contains(message), "{keys}: {error}");
    }
}

#[test]
fn a_cycle_of_extends_is_refused() {
    let text = "services:
  a: {image: db, extends: b}
  b: {image: db, extends: c}
  c: {image: db, extends: {file: compose.yaml, service: b}}
";
    let error = with_files(text, &[]).expect_err("Compose refuses a circular reference");
    assert!(error.contains("compose.yaml:4: ") && error.contains("in a cycle: b -> c -> b"), "{error}");
}

#[test]
fn two_services_may_extend_the_same_base() {
    let text = "services: {a: {extends: b}, b: {extends: d}, c: {extends: d}, d: {image: db}}";
    let project = honoured(text, &[]);
    assert_eq!(Vec::from_iter(project.services.iter().map(|service| &*service.image)), ["db"; 4]);
}

#[test]
fn the_name_of_a_service_or_a_network_does_not_change_how_it_is_merged() {
    let text = "services:
  base: {image: db, environment: {BASE: kept}, depends_on: {other: {condition: service_healthy}}}
  other: {image: db}
  test: {extends: base, depends_on: [other], networks: {command: {aliases: [a]}}}
networks: {command: }
";
    let later = "services: {test: {networks: {command: {aliases: [b]}}}}";
    let project = honoured(text, &[("compose.override.yaml", later)]);
    let test = project.service("test").expect("it is active");
    assert_eq!(json!([test.environment, test.networks[0].aliases]), json!([{"BASE": "kept"}, ["a", "b"]]));
    assert_eq!(test.depends_on[0].condition, Condition::Started);
}

#[test]
fn a_later_file_adds_addresses_to_a_host_and_repeats_no_item() {
    let text = "services:
  db: {image: db, extra_hosts: [a=10.0.0.2, a=10.0.0.1], ports: ['80:80'], env_file: [a.env, b.env]}
networks: {default: {ipam: {config: [{subnet: 10.1.0.0/24}]}}}
";
    let later = "services:
  db: {extra_hosts: {a: [10.0.0.1, '::1']}, ports: ['80:80/tcp'], env_file: a.env}
networks: {default: {ipam: {config: [{subnet: 10.2.0.0/24}]}}}
";
    let project = honoured(text, &[("compose.override.yaml", later), ("a.env", "A=a"), ("b.env", "A=b")]);
    let db = &project.services[0];
    assert_eq!(json!(db.extra_hosts), json!([["a", "10.0.0.2"], ["a", "10.0.0.1"], ["a", "::1"]]));
    assert_eq!((db.ports.len(), &*db.environment["A"]), (1, "b"));
    assert_eq!(project.networks["default"].subnet.map(|it| it.address), Some([10, 2, 0, 0].into()));
}

#[test]
fn a_built_image_has_the_names_of_compose_and_of_podman_compose() {
    for (variables, expected) in [
        ("", ["myshop-db", "myshop_db", "myshop-db-1"]),
        ("COMPOSE_COMPATIBILITY=true", ["myshop_db", "myshop-db", "myshop_db_1"]),
    ] {
        let project =
            honoured("services: {db: {build: .}, web: {build: ., image: web}}", &[(".env", variables)]);
        let [db, web] = &project.services[..] else { panic!("{project:?}") };
        assert_eq!(json!([db.image, db.other_image, project.usual_container_name("db", 1)]), json!(expected));
        assert_eq!(web.other_image, None);
    }
}

#[test]
fn files_of_variables_have_the_escapes_and_the_raw_format_of_compose() {
    let text = "services: {db: {image: db, env_file: [a.env, {path: b.env, format: raw}]}}";
    let project =
        honoured(text, &[("a.env", "export\tA=\"\\v\\0101\""), ("b.env", "# b\nB='$TAG' # c\nTAG")]);
    assert_eq!(
        json!(project.services[0].environment),
        json!({"A": "\x0bA", "B": "'$TAG' # c", "TAG": "7.0"})
    );
}

#[test]
fn a_start_interval_needs_a_start_period() {
    let project = |fields: &str| {
        with_files(
            &format!("services:\n  db:\n    image: db\n    healthcheck: {{test: ping, {fields}}}\n"),
            &[],
        )
    };
    let error = project("start_interval: 1s").expect_err("Compose refuses it");
    assert!(error.contains("compose.yaml:4") && error.contains("without `start_period`"), "{error}");
    assert!(project("start_interval: 1s, start_period: 0s").is_ok());
}

#[test]
fn settings_in_another_letter_case_are_no_compose_file() {
    let folder = tempfile::tempdir().expect("there is room");
    let files = ["compose.yaml", "firedrill.YAML"].map(|name| folder.path().join(name));
    std::fs::write(&files[0], "services: {db: {image: db}}").expect("there is room");
    std::fs::write(&files[1], "rto: 30s").expect("there is room");
    let project = load(&Request { files: files.to_vec(), ..Request::default() }).expect("both are valid");
    assert_eq!(project.settings.expect("it has settings").fields["rto"], "30s");
    let usual = folder.path().join("firedrill.yaml");
    assert_eq!(firedrill_containers::compose::settings::misnamed_beside(&usual).as_ref(), Some(&files[1]));
}
