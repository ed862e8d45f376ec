//! No password is in a report, an error or a written file, wherever it stands and however the line is damaged.

use crate::project::Project;
use crate::samples::{PASSWORD, SAMPLES};

fn leaks(project: &Project, from: &[&str]) -> Option<String> {
    let answer = project.import(from).map_or_else(|message| message, |report| format!("{report:#}"));
    let all = answer + &project.all_output();
    all.lines().find(|line| line.to_lowercase().contains(&PASSWORD.to_lowercase())).map(str::to_owned)
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_damaged_line_of_a_sample_shows_no_password() {
    let damages: [&dyn Fn(&str) -> String; 9] = [
        &|line| line.to_owned(),
        &|line| format!("{line} surplus"),
        &|line| format!("{line}\n{line}"),
        &|line| format!(" {line}"),
        &|line| format!("\t{line}"),
        &|line| line.replace(PASSWORD, &format!("\"{PASSWORD}")),
        &|line| line.replace(PASSWORD, &format!("[{PASSWORD}]")),
        &|line| line.replace(&format!(" {PASSWORD}"), PASSWORD),
        &|line| line.replace(&format!("={PASSWORD}"), &format!(" {PASSWORD}")),
    ];
    let mut shown = Vec::new();
    for sample in &SAMPLES {
        for (file, text) in sample.files() {
            let project = sample.project();
            for line in text.lines().filter(|line| line.contains(PASSWORD)) {
                for damaged in damages.iter().map(|damage| damage(line)) {
                    project.write(&file, text.replacen(line, &damaged, 1));
                    shown.extend(leaks(&project, sample.from).map(|leak| format!("{damaged} => {leak}")));
                }
            }
        }
    }
    assert!(shown.is_empty(), "{shown:#?}");
}

#[test]
fn a_password_is_not_shown_in_any_place_where_options_can_stand() {
    let options = [
        "requirepass @",
        "requirepass=@",
        "requirepass: @",
        "requirepas @",
        "REQUIREPASS '@' more",
        "masterauth two @",
        "primaryauth @",
        "tls-key-file-pass @",
        "user app on >@ +@all",
        "user app on >@ +nosuch(",
        "rename-command CONFIG @",
        "loadmodule /m.so password @",
        "repl-timeout 60 requirepass @",
        "sentinel auth-pass m @",
        "sentinel auth-pass @",
        "sentinel sentinel-pass @",
        "sentinel notification-script m /notify.sh --token=@",
    ];
    let places = [
        "appendonly yes\nport 6379\nOPTION\n",
        "sentinel monitor m 10.0.0.1 6379 2\nport 26379\nOPTION\n",
        "write-binlog : yes\nOPTION\n",
        "image: {repository: memgraph}\nmemgraphConfig:\n  - >-\n    --OPTION\n",
    ];
    let project = Project::new(&[]);
    let mut shown = Vec::new();
    for (place, option) in places.iter().flat_map(|place| options.map(|option| (place, option))) {
        let text = place.replace("OPTION", &option.replacen('@', PASSWORD, 1));
        project.write("input", &text);
        shown.extend(leaks(&project, &["input"]).map(|leak| format!("{text} => {leak}")));
    }
    assert!(shown.is_empty(), "{shown:#?}");
}
