use super::super::Config;
use super::super::manifests::Manifests;
use super::*;

/// Returns a document of a chart's output.
fn templated(kind: &str, name: &str, annotations: &str) -> String {
    plain(kind, name, annotations).replacen("---\n", "---\n# Source: shop/templates/all.yaml\n", 1)
}

fn plain(kind: &str, name: &str, annotations: &str) -> String {
    let version = if kind == "Store" { "shop.test/v1" } else { "v1" };
    format!(
        "---\napiVersion: {version}\nkind: {kind}\nmetadata: {{name: {name}, annotations: {{{annotations}}}}}\nspec: {{group: shop.test}}\n"
    )
}

fn hook(kind: &str, name: &str, events: &str, more: &str) -> String {
    templated(kind, name, &format!("helm.sh/hook: \"{events}\", {more}"))
}

fn read(files: &[String], new: &[String]) -> Manifests {
    read_named(|at| format!("{at}.yaml"), files, new)
}

fn read_named(name: fn(usize) -> String, files: &[String], new: &[String]) -> Manifests {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: String, text: &String| {
        std::fs::write(folder.path().join(&name), text).unwrap();
        folder.path().join(name).display().to_string()
    };
    let files = files.iter().enumerate().map(|(at, text)| write(name(at), text)).collect();
    let upgrade_files = new.iter().map(|text| write("new.yaml".to_owned(), text)).collect();
    Manifests::read(&Config { files, upgrade_files, ..Config::default() }).unwrap()
}

/// Returns a line for each step, with the names of the manifests' objects.
fn in_words(files: &[(String, String)], steps: &[Step]) -> Vec<String> {
    let line = |step: &Step| match step {
        Step::Kubectl(action, file) => {
            let text = &files.iter().find(|(path, _)| path == file).unwrap().1;
            let names = text.split("{name: ").skip(1).map(|rest| rest.split(',').next().unwrap());
            format!("{action:?} {}", Vec::from_iter(names).join(" "))
        }
        Step::AwaitHook(hook) => format!("Await {}", hook.event),
        Step::AwaitRollout => "Rollout".to_owned(),
    };
    steps.iter().map(line).collect()
}

fn installation(files: &[String]) -> Vec<String> {
    let plans = read(files, &[]).plans();
    in_words(&plans.files, &plans.installation)
}

#[test]
fn only_large_objects_are_applied_on_the_server() {
    // Go's escapes make this fill a quarter of the annotation's room six times.
    let filler = format!("note: \"{}\"", "<".repeat(64 * 1_024));
    let files = [
        plain("Service", "db", ""),
        plain("Store", "big", &filler),
        plain("CustomResourceDefinition", "stores", &filler),
    ];
    assert_eq!(installation(&files), ["ApplyOnServer stores", "Apply db", "ApplyOnServer big"]);
    assert_eq!(installation(&files[..1]), ["Apply db"]);
}

#[test]
fn hooks_run_by_weight_and_name_around_the_objects_of_the_chart() {
    let chart = [
        plain("CustomResourceDefinition", "stores", ""),
        templated("StatefulSet", "db", ""),
        templated("Service", "front", ""),
        hook("Job", "b", "pre-install, Post-Install", "helm.sh/hook-weight: \"10\""),
        hook(
            "Pod",
            "c",
            "pre-install",
            "helm.sh/hook-weight: \"9\", helm.sh/hook-delete-policy: hook-succeeded",
        ),
        hook(
            "Secret",
            "a",
            "pre-install",
            "helm.sh/hook-weight: \"9\", helm.sh/hook-delete-policy: hook-succeeded",
        ),
        hook("Role", "z", "pre-install", "helm.sh/hook-weight: \"-1\""),
        hook("Pod", "test", "test", ""),
        hook("Pod", "old", "pre-install,crd-install", ""),
    ];
    let steps = installation(&[chart.concat(), plain("Store", "mine", "") + &plain("Secret", "login", "")]);
    let expected = "Apply login stores, Create z a, Create c, Await pre-install, Create b, Await pre-install, Delete c a, \
                    Apply front db, Delete b, Create b, Await post-install, Apply mine";
    assert_eq!(steps.join(", "), expected);
}

#[test]
fn an_upgrade_and_its_rollback_run_the_hooks_of_their_target() {
    let old = [
        plain("CustomResourceDefinition", "stores", ""),
        templated("StatefulSet", "db", ""),
        templated("Store", "same", ""),
        templated("ConfigMap", "dropped", ""),
        templated("ConfigMap", "kept", "helm.sh/resource-policy: keep"),
        plain("Secret", "login", ""),
        hook("Job", "undo", "post-rollback", ""),
        hook("Job", "stale", "pre-upgrade", ""),
    ];
    let new = [
        plain("CustomResourceDefinition", "stores", "version: two"),
        templated("StatefulSet", "db", "version: two"),
        templated("Store", "same", ""),
        templated("Service", "added", ""),
        hook("Job", "migrate", "pre-upgrade,pre-rollback", ""),
    ];
    let manifests = read(&[old.concat()], &[new.concat()]);
    let plans = manifests.plans();
    let upgrade = plans.upgrade.unwrap();
    assert_eq!(
        in_words(&plans.files, &upgrade.forward).join(", "),
        "Delete migrate, Create migrate, Await pre-upgrade, Apply added db, Remove dropped, Rollout"
    );
    assert_eq!(
        in_words(&plans.files, &upgrade.back).join(", "),
        "Apply dropped kept db, Remove added, Rollout, Delete undo, Create undo, Await post-rollback"
    );
    assert!(manifests.left_out.iter().any(|it| it.contains("stores") && it.contains("`crds/`")));
}

#[test]
fn new_manifests_replace_only_the_files_with_which_they_share_an_object() {
    let operator = plain("CustomResourceDefinition", "stores", "") + &plain("Deployment", "operator", "");
    let files = [operator, plain("Store", "db", "") + &plain("Service", "front", "")];
    let plans = read(&files, &[plain("Store", "db", "version: two")]).plans();
    assert_eq!(
        in_words(&plans.files, &plans.upgrade.unwrap().forward),
        ["Apply db", "Remove front", "Rollout"]
    );
    assert!(read(&files, &files[1..]).check_upgrade().is_err());
}

#[test]
fn the_secrets_of_new_manifests_are_masked_and_stay_out_of_the_digest() {
    let with = |password: &str| {
        let secret =
            format!("---\nkind: Secret\nmetadata: {{name: a}}\nstringData: {{password: {password}}}\n");
        read(&[plain("Service", "db", "")], &[secret])
    };
    assert_eq!(with("hunter-2").passwords.hide("hunter-2"), "***");
    assert_eq!(with("hunter-2").new.unwrap().digest(), with("hunter-3").new.unwrap().digest());
}

#[test]
fn only_a_new_template_or_a_new_spec_of_a_resource_asks_for_other_pods() {
    let with = |kind, name, spec| plain(kind, name, "").replace("group: shop.test", spec);
    let old = with("StatefulSet", "a", "template: 1")
        + &with("StatefulSet", "b", "replicas: 1")
        + &with("Store", "c", "size: 1");
    let new = old.replace(": 1", ": 2") + &plain("Store", "d", "");
    let changed = read(&[old], &[new]).plans().upgrade.unwrap().changed;
    assert_eq!(
        Vec::from_iter(changed.iter().map(|it| (&*it.name, it.is_custom))),
        [("a", false), ("c", true)]
    );
}

#[test]
fn an_upgrade_adds_a_stand_in_only_for_a_class_that_the_cluster_lacks() {
    let with = |spec| plain("StatefulSet", "db", "").replace("group: shop.test", spec);
    let files = [plain("PriorityClass", "high", ""), with("priorityClassName: high, storageClassName: slow")];
    let plans = read(&files, &[with("priorityClassName: high, storageClassName: fast")]).plans();
    let Step::Kubectl(_, first) = &plans.upgrade.unwrap().forward[0] else { panic!("no file is applied") };
    let text = &plans.files.iter().find(|(path, _)| path == first).unwrap().1;
    assert_eq!(*text, as_text([firedrill_kubelet::storage_class("fast", false)].into_iter()));
}

const MARK: &str = "# Firedrill has written this file from an input with the digest 1.\n";

fn read_stored(files: [String; 2], new: String) -> Manifests {
    read_named(|at| ["manifests.yaml", "secrets.yaml"][at].to_owned(), &files, &[new])
}

fn of_operator(document: String) -> String {
    document.replace("Source: shop/", "Source: operator/")
}

#[test]
fn an_upgrade_deletes_the_stored_secrets_of_its_own_source() {
    let removed = |files, new| {
        let plans = read_stored(files, new).plans();
        let steps = in_words(&plans.files, &plans.upgrade.unwrap().forward);
        steps.into_iter().find(|it| it.starts_with("Remove")).unwrap_or_default()
    };
    let public = templated("Store", "db", "") + &of_operator(templated("Deployment", "operator", ""));
    let secrets = templated("Secret", "login", "") + &of_operator(templated("Secret", "webhook", ""));
    assert_eq!(removed([public, secrets], plain("Store", "db", "version: two")), "Remove login");
    let files = |header: &str| [header.to_owned() + &plain("Store", "db", ""), plain("Secret", "login", "")];
    let new = plain("Store", "db", "version: two");
    let with_secret = new.clone() + &plain("Secret", "other", "");
    assert_eq!(removed(files(MARK), with_secret.clone()), "Remove login");
    assert_eq!(removed(files(MARK), new), "");
    assert_eq!(removed(files(""), with_secret), "");
}

#[test]
fn plain_manifests_must_not_drop_an_object_of_an_unknown_source() {
    let check = |inputs| {
        let public = MARK.repeat(inputs) + &plain("Store", "db", "") + &plain("Deployment", "operator", "");
        read_stored([public, plain("Secret", "login", "")], plain("Store", "db", "version: two"))
            .check_upgrade()
    };
    assert!(check(1).is_ok());
    assert!(check(2).unwrap_err().to_string().contains("lack the Deployment operator"));
}

#[test]
fn a_chart_is_installed_after_the_hooks_of_the_chart_before_it() {
    let operator =
        of_operator(templated("Deployment", "operator", "") + &hook("Job", "patch", "post-install", ""));
    let part = templated("Service", "front", "").replace("shop/templates", "shop/charts/part/templates");
    assert_eq!(
        installation(&[operator + &templated("Store", "db", "") + &part])[1..],
        ["Apply operator", "Create patch", "Await post-install", "Apply front db"]
    );
    let without_comments = plain("Service", "db", "") + &plain("Job", "fill", "helm.sh/hook: post-install");
    assert_eq!(installation(&[without_comments])[1..], ["Apply db", "Create fill", "Await post-install"]);
}
