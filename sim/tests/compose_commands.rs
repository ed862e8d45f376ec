//! Tests the commands with Compose files.

use crate::user::Folder;

const POSTGRES: &str = "services:\n  db:\n    image: postgres:$NO_SUCH_TAG\n    pid: host\n";

#[test]
fn each_refusal_names_the_next_step() {
    let folder = Folder::new("compose-refusals");
    folder.write("compose.yaml", POSTGRES);
    folder.write("redis.conf", "appendonly yes\n");
    folder.write("values.yaml", "replicas: 3\n");
    for (line, words) in [
        ("run compose.yaml frozen --real", "--drill"),
        ("replay compose.yaml --real --seed 1", "firedrill new --from compose.yaml"),
        ("list compose.yaml", "firedrill new --from compose.yaml"),
        ("run sentinel/primary-crash --rto 5s", "need a Compose file"),
        ("new --from compose.yaml redis.conf --real --out results", "give only Compose files"),
        ("new --from values.yaml --real --out results", "firedrill test CHART VALUES"),
    ] {
        folder.says(line, 2, &[words]);
    }
    assert!(!folder.0.join("results").exists());
    folder.says("new --from redis.conf --real --out drills", 0, &["firedrill run drills --real"]);
}

#[test]
fn validate_reads_a_compose_file_without_its_images() {
    let folder = Folder::new("compose-validate");
    folder.write("compose.yaml", POSTGRES);
    folder.says(
        "validate compose.yaml",
        0,
        &["valid", "NO_SUCH_TAG is not set", "compose.yaml:4: services.db.pid"],
    );
    folder.write("more.yaml", "services:\n  db:\n    depends_on: [store]\n");
    folder.says("validate compose.yaml more.yaml", 65, &["more.yaml:3", "no service `store`"]);
    folder.write("more.yaml", "services:\n  db:\n    x-firedrill: {rol: data}\n");
    folder.says("validate compose.yaml more.yaml", 65, &["more.yaml:3", "x-firedrill.rol"]);
    for (hints, code, words) in [
        ("x-firedril: {test: db false}", 65, "write `x-firedrill`"),
        ("x-firedrill: {drills: {failover_take: 35s}}", 65, "failover_take"),
        ("services: {db: {x-firedrill: {port: '5432'}}}", 0, "valid"),
    ] {
        folder.write("more.yaml", hints);
        folder.says("validate compose.yaml more.yaml", code, &[words]);
    }
}

#[test]
fn a_mistake_in_the_folder_of_a_server_is_found_before_the_images_are_needed() {
    let folder = Folder::new("compose-folder-mistakes");
    folder.write("compose.yaml", POSTGRES);
    let file = "firedrill-servers/postgresql/product.yaml";
    let new = "new --from compose.yaml --real --out drills";
    folder.write(file, "recovery: 9s\nswichover: promote\n");
    for line in ["validate compose.yaml", new] {
        folder.says(line, 65, &["postgresql/product.yaml:2", "did you mean `switchover`"]);
    }
    folder.write(file, "recovery: 9s\nwithout: {frozn: never}\n");
    folder.says(new, 65, &["postgresql/product.yaml:2", "`frozn` is not a standard drill"]);
}

/// These take the images of `.ci/images` from `FIREDRILL_IMAGES`.
mod containers {
    use super::Folder;

    const PASSWORD: &str = "Hush-4711-Hush";
    const KILLED: &str = "--real --drill process-killed --rto 5s --rpo 0";

    /// Returns a folder with one Redis that forgets its data unless `LOG` is `yes`.
    fn project(name: &str) -> Folder {
        // Without the images, the program would ask an installed Docker for them.
        assert!(std::env::var_os("FIREDRILL_IMAGES").is_some(), "FIREDRILL_IMAGES is not set");
        let folder = Folder::new(name);
        let text = "x-firedrill: {drills: {recovery: 5s, rejoins: 3s}}
services:
  cache:
    image: redis:7
    restart: always
    stop_grace_period: 4s
    command: redis-server --requirepass $WORD --appendonly ${LOG:-no}
";
        folder.write("compose.yaml", text);
        folder.write("cured.yaml", &text.replace("${LOG:-no}", "yes"));
        folder.write(".env", &format!("WORD={PASSWORD}\n"));
        folder
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn run_goes_from_a_compose_file_to_a_report_whose_runs_can_be_replayed() {
        let folder = project("compose-run");
        let run = format!("run compose.yaml {KILLED} --seeds 1 --out results");
        let replay = "replay results/drills/process-killed.json --seed 1 --real";
        let mut printed = folder.says(&format!("{run} -v"), 1, &["chose", replay]);
        let report = folder.read("results/report.md");
        for words in ["1 data node", "machine of its own", "redis:7 (sha256:"] {
            assert!(report.contains(words), "{words}: {report}");
        }
        assert!(folder.read("results/drills/planned-restart.json").contains(r#""grace":"4s""#));
        printed += &folder.says(&format!("{replay} --logs cache"), 0, &["Ready to accept connections"]);
        folder.says(&format!("{replay} --at 2s --on cache --exec cat__/proc/1/comm"), 0, &["redis-server"]);
        let capsule = "results/capsules/process-killed-1.json";
        printed += &folder.says(&format!("replay {capsule} --real"), 1, &["same run"]);
        for name in [capsule, "results/campaign.json", "results/report.html", "results/drills/import.lock"] {
            printed += &folder.read(name);
        }
        assert!(!printed.contains(PASSWORD));

        folder.write("compose.yaml", &folder.read("cured.yaml"));
        folder.says(&format!("replay {capsule} --real"), 0, &["compose.yaml has changed", "violation: gone"]);
        folder.says(&format!("{run} --resume"), 2, &["another test run"]);
        folder.run(&run, 0);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn no_output_shows_the_passwords_that_a_container_prints() {
        let folder = project("compose-passwords");
        let text = r#"x-firedrill: {drills: {recovery: 5s, rejoins: 3s}}
services:
  cache:
    image: redis:7
    restart: on-failure:1
    environment: {DB_PW: Hush-short, ADMIN_PASSWORD_FILE: /etc/app/admin, URL: 'amqp://app:Hush%2Furl@mq', REDIS_PASSWORD: redis}
    env_file: app.env
    secrets: [login]
    volumes: [./app:/etc/app:ro]
    command:
      - sh
      - -c
      - |
        cat /run/secrets/login /etc/app/*
        echo "with $$DB_PW $$RABBITMQ_ERLANG_COOKIE $$URL Hush/url $WORD for redis-server"
        mkdir once && exec redis-server --requirepass $$REDIS_PASSWORD
        PASSWORD=$WORD exit 3
secrets: {login: {file: login}}
"#;
        folder.write("compose.yaml", text);
        folder.write("app.env", "RABBITMQ_ERLANG_COOKIE=Hush-cookie\n");
        folder.write("login", "Hush-secret\n");
        folder.write("app/admin", "Hush-admin\n");
        folder.write("app/client.cnf", "[client]\npassword=Hush-ini\n");
        folder.write("app/settings.json", "{\"apiKey\": \"Hush-json\"}\n");
        let shown = "with *** *** amqp://app:***@mq *** *** for redis-server";
        let run = "run compose.yaml --real --drill process-killed --rto 5s --seeds 1 --out results -vv";
        let mut printed = folder.says(run, 4, &[shown]);
        let exec = "replay results/drills/process-killed.json --seed 1 --real --at 1s --on cache --exec env";
        printed += &folder.says(exec, 0, &["DB_PW=***", "REDIS_PASSWORD=***", "_FILE=/etc/app/admin"]);
        assert!(!printed.contains("Hush"), "{printed}");
        assert!(folder.read("results/timelines/process-killed.timeline.html").contains(shown));
        let found =
            std::process::Command::new("grep").arg("-rl").arg("Hush").arg(folder.0.join("results")).output();
        assert_eq!(String::from_utf8_lossy(&found.expect("grep runs").stdout), "");
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn advice_names_the_cure_and_measures_it_on_request_without_editing_the_file() {
        let folder = project("compose-advice");
        let text = folder.read("compose.yaml").replace("${LOG:-no}", "no");
        folder.write("compose.yaml", &text);
        let run = format!("run compose.yaml {KILLED} --seeds 1 --out results");
        folder.run(&run, 1);
        let report = folder.read("results/report.md");
        for words in ["untested", "compose.yaml:7", "--appendonly yes"] {
            assert!(report.contains(words), "{words}: {report}");
        }
        folder.says(&format!("{run} --advise -v"), 1, &["on the real programs", "compose.yaml:7"]);
        let report = folder.read("results/report.md");
        assert!(report.contains("of 1 failed drill, 1 passes") && !report.contains("untested"), "{report}");
        assert_eq!(folder.read("compose.yaml"), text);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_printed_replay_refuses_another_setup() {
        let folder = project("compose-setup");
        let printed = folder.run(&format!("run compose.yaml {KILLED} --seeds 1 --out results"), 1);
        let (_, after) = printed.split_once("firedrill replay ").expect("the command is printed");
        let replay = format!("replay {}", after.lines().next().unwrap_or_default());
        folder.run(&replay, 1);
        folder.write("compose.yaml", &folder.read("cured.yaml"));
        folder.says(&replay, 65, &["a different run", "compose.yaml has changed", "leave out --setup"]);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_failed_start_names_the_first_container_that_failed_and_keeps_every_log() {
        let folder = project("compose-failed-start");
        let text = "services:
  early: {image: redis:7, command: [sh, -c, 'sleep 0.5; echo lost my neighbour; exit 2']}
  late: {image: redis:7, command: redis-server --no-such-option 1}
";
        folder.write("compose.yaml", text);
        let printed = folder.run("new -v --from compose.yaml --real --out drills", 65);
        assert!(
            printed.find("late").expect("it is named") < printed.find("early").expect("it is named"),
            "{printed}"
        );
        let logs =
            printed.split_whitespace().find(|word| word.contains("firedrill-logs")).expect("it is named");
        let logs = std::path::Path::new(logs.trim_end_matches("NAME.log"));
        let read = |name: &str| std::fs::read_to_string(logs.join(name)).expect("the log is kept");
        assert!(read("early.log").contains("lost my neighbour"));
        assert!(read("late.log").contains("no-such-option"));
        std::fs::remove_dir_all(logs).expect("it can be removed");
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn stopped_containers_release_their_addresses_and_give_no_route() {
        let folder = project("compose-probes");
        folder.write("compose.yaml", include_str!("compose/probes/compose.yaml"));
        folder.run("new -v --from compose.yaml --real --out drills", 0);
        folder.write("drills/probes.json", include_str!("compose/probes/probes.json"));
        let seen = ["probe address: changed", "address of a stopped container: No route to host"];
        assert!(
            !folder
                .says("replay drills/probes.json --real --seed 1 --logs", 0, &seen)
                .contains("address: kept")
        );
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn kept_drills_follow_the_file_and_cannot_pass_with_a_part_left_out() {
        let folder = project("compose-new");
        // The drills must find the Compose file even from a folder that is a link.
        folder.write("deep/below/file", "");
        std::os::unix::fs::symlink("deep/below", folder.0.join("ci")).expect("it can be made");
        folder.says(
            "new --from cured.yaml --real --rto 5s --out ci/drills",
            0,
            &["firedrill run ci/drills --real"],
        );
        let run = "run ci/drills/process-killed.json --real --seeds 1 --out results";
        folder.run(run, 0);
        folder.says("new --update --out ci/drills", 0, &["up to date"]);
        folder.write("cured.yaml", &(folder.read("cured.yaml") + "    pre_stop: [{command: sync}]\n"));
        folder.says(run, 2, &["not simulated has changed", "new --update"]);
        folder.says("new -v --update --real --out ci/drills", 0, &["cured.yaml:8"]);
        folder.run(run, 6);
        assert!(folder.read("results/report.md").contains("hooks of Compose are not run"));
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_folder_beside_the_compose_file_adds_a_server() {
        let folder = project("compose-folder");
        let command = r#"[sh, -c, 'cp /usr/bin/redis-server fork && exec ./fork --requirepass "$$FORK_KEY" --appendonly yes --port 7000']"#;
        let service = format!(
            "{{image: redis:7, restart: always, environment: {{FORK_KEY: $WORD}}, command: {command}}}"
        );
        folder.write("compose.yaml", &format!("services:\n  db: {service}\n"));
        let file = "firedrill-servers/fork/product.yaml";
        let product = "name: Fork\nprotocol: redis\nprograms: [fork]\nrelease: {flag: --version}\nrecovery: 4s\nrejoins: 2s\n\
            logins: {password_variables: [FORK_KEY]}\nadvice: [{change: Add a replica., cost: It needs a machine.}]\n";
        folder.write(file, product);
        folder.write("firedrill-servers/idle/product.yaml", "name: Idle\nrole: proxy\nprograms: [idle]\n");
        let words = [
            "Fork 7.",
            "firedrill-servers/fork describes Fork",
            "variable FORK_KEY",
            "firedrill-servers/idle was not used",
        ];
        folder.says("new -v --from compose.yaml --real --out drills", 0, &words);
        assert!(folder.read("drills/process-killed.json").contains("<= 4s"));

        let run = "run drills/process-killed.json --real --seeds 1 --advise -v";
        folder.write(file, &format!("{product}# A comment changes no drill.\n"));
        let printed = folder.says(run, 0, &["fork/product.yaml has changed", "untested", "Add a replica."]);
        assert!(!printed.contains(PASSWORD));
        folder.write(file, &product.replace("4s", "8s"));
        folder.says(run, 2, &["a server profile", "new --update"]);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_folder_gives_the_client_and_the_role_query_of_a_server_without_a_built_in_protocol() {
        let folder = project("compose-folder-client");
        let service = "{image: redis:7, restart: always, command: redis-server --protected-mode no --appendonly yes --appendfsync always}";
        folder.write("compose.yaml", &format!("services:\n  db: {service}\n"));
        let product = "name: Own\nrole: data\nprograms: [redis-server]\nrecovery: 4s\nrejoins: 2s\nclient: {protocol: redis}\n\
            status: {command: redis-cli role, events: {primary: master}}\n";
        folder.write("firedrill-servers/own/product.yaml", product);
        folder.says(
            "new -v --from compose.yaml --real --out drills",
            0,
            &["db (Own)", "as the server profile says"],
        );
        assert!(folder.read("drills/process-killed.json").contains(r#""target":"primary""#));
        folder.run("run drills/process-killed.json --real --seeds 1", 0);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn files_and_variables_can_be_compared() {
        let folder = project("compose-compare");
        folder.says(
            &format!("compare cured.yaml compose.yaml {KILLED} --runs 2"),
            7,
            &["B breaks expectations that A meets"],
        );
        folder.says(&format!("sweep compose.yaml {KILLED} --runs 1 --vary LOG=no,yes"), 0, &["BEST LOG=yes"]);
        folder.says(&format!("compare compose.yaml {KILLED} --b LGO=yes"), 2, &["LGO"]);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn containers_start_in_order_and_find_only_running_neighbours() {
        let folder = project("compose-docker");
        folder.write("compose.yaml", include_str!("compose/docker.yaml"));
        folder.says(
            "new -v --from compose.yaml --real --out drills",
            0,
            &["data nodes: db", "exit before a drill begins: job", "192.168.7.7 is the Docker host"],
        );
        let replay = "replay drills/process-killed.json --real --seed 1";
        let seen = [
            "first start sees: PONG done",
            "alias: 10.9.0.7",
            "reverse: shop-db-1.shop_back",
            "stopped job: unknown",
            "replicas: 2",
            "published: addr=10.9.0.1 ",
            "bound to loopback: unreachable",
            "10.9.0.1:7002: Connection refused",
            "other network: unknown unreachable",
            "sidecar: PONG",
            "attempt 3",
        ];
        assert!(!folder.says(&format!("{replay} --logs"), 0, &seen).contains("attempt 4"));
        let trace = || folder.says(&format!("{replay} --all"), 0, &["trace"]);
        assert_eq!(trace(), trace());

        folder.write("compose.yaml", &folder.read("compose.yaml").replace("redis-cli, ping", "ls, /missing"));
        folder.says(
            "new -v --from compose.yaml --real --out other",
            65,
            &["db is unhealthy", "/missing", "app, which depends on it"],
        );
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn an_ambiguous_project_names_the_hint_that_settles_it() {
        let folder = project("compose-ambiguous");
        let two = folder.read("compose.yaml")
            + "  other:\n    image: redis:7\n    command: redis-server --requirepass $WORD\n";
        folder.write("compose.yaml", &two);
        let new = "new -v --from compose.yaml --real --out drills";
        folder.says(new, 65, &["cache and other each act as a primary", "role: service"]);
        folder.write("compose.yaml", &(two + "    x-firedrill: {role: service}\n"));
        folder.says(new, 0, &["data nodes: cache (Redis)"]);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn sentinels_that_follow_different_primaries_fail_a_drill_that_clients_survive() {
        let folder = project("compose-discord");
        let redis = |name: &str, options: &str| {
            format!(
                "  {name}:\n    image: redis:7\n    command: redis-server --protected-mode no {options}\n"
            )
        };
        let sentinel = |name: &str, primary: &str| {
            let options =
                format!("--sentinel resolve-hostnames yes --sentinel monitor shop {primary} 6379 2");
            format!(
                "  {name}:\n    image: redis:7\n    command: sh -c 'touch s.conf; exec redis-server s.conf {options}'\n"
            )
        };
        let run = "run compose.yaml --real --drill short-cut --seeds 1 -v";
        let words = ["follow different primaries: first names", "sentinels.primaries <= 1: not met"];
        for (followed, code, words) in [("one", 0, &[][..]), ("two", 4, &words)] {
            let services = [
                redis("one", ""),
                redis("two", "--replicaof one 6379"),
                sentinel("first", "one"),
                sentinel("second", followed),
            ];
            folder.write("compose.yaml", &format!("services:\n{}", services.concat()));
            folder.says(run, code, words);
        }
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_floating_address_that_clients_bypass_draws_a_warning() {
        let folder = project("compose-floating");
        let other = "  vrrp:\n    image: redis:7\n    command: sh -c 'cp /bin/sleep /tmp/keepalived; exec /tmp/keepalived 1d'\n";
        folder.write("compose.yaml", &(folder.read("compose.yaml") + other));
        folder.says(
            "new -v --from compose.yaml --real --out drills",
            0,
            &["bypass the floating address of vrrp"],
        );
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_server_that_ends_without_an_error_is_no_job() {
        let folder = project("compose-ended");
        let other = "  other:\n    image: redis:7\n    command: sh -c 'timeout 2 redis-server; true'\n";
        folder.write("compose.yaml", &(folder.read("compose.yaml") + other));
        folder.says("new -v --from compose.yaml --real --out drills", 65, &["other has exited with code 0"]);
    }
}
