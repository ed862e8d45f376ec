//! Separates the files of data nodes from those of sentinels. Both kinds have options such as `requirepass`,
//! `user` and `bind`, which apply only to the process that reads the file.

use crate::translation::redis::line::Line;
use crate::translation::redis::printed::{LISTED, PRINTED};
use crate::translation::redis::release::FIELDS;

/// Stands before an option that a sentinel sets for its own process.
pub(crate) const OWN: &str = "of-a-sentinel";

/// A line that only marks a file as that of a data node, even if it sets no option.
pub(crate) const OF_SERVER: &str = "of-a-server";

/// Lines which say that the files have all options of the data nodes, and all of the sentinels. Charts, scripts and files that are not
/// here add options that nobody sees.
pub(crate) const ALL_OF_SERVERS: &str = "all-of-the-servers";
pub(crate) const ALL_OF_SENTINELS: &str = "all-of-the-sentinels";

fn has(file: &[Line], option: &str) -> bool {
    file.iter().any(|words| words[0] == option)
}

/// A data node does not start with a `sentinel` line.
pub(crate) fn is_of_sentinel(file: &[Line]) -> bool {
    has(file, "sentinel")
}

pub(crate) fn is_printed(file: &[Line]) -> bool {
    has(file, PRINTED)
}

/// Whether it is an `aclfile`.
pub(crate) fn is_acl(file: &[Line]) -> bool {
    !file.is_empty() && file.iter().all(|words| words[0] == "user")
}

fn is_release(words: &Line) -> bool {
    FIELDS.iter().any(|(name, _)| words[0] == *name)
}

/// The files of sentinels.
pub(crate) fn sentinels(files: &[Vec<Line>]) -> Vec<&Vec<Line>> {
    files.iter().filter(|file| is_of_sentinel(file)).collect()
}

/// The files of data nodes. Users and what sentinels print are of no server of their own; what a server prints, only if no other file is.
pub(crate) fn servers(files: &[Vec<Line>]) -> Vec<&Vec<Line>> {
    let is_beside = |file: &[Line]| is_acl(file) || has(file, LISTED) || is_of_sentinel(file);
    let (printed, own): (Vec<&Vec<Line>>, Vec<&Vec<Line>>) =
        files.iter().filter(|file| !is_beside(file)).partition(|file| is_printed(file));
    // `info` and `config get` are often those of the same server.
    let (info, options): (Vec<&Vec<Line>>, Vec<&Vec<Line>>) =
        printed.into_iter().partition(|file| file.iter().any(is_release));
    [own, options, info].into_iter().find(|files| !files.is_empty()).unwrap_or_default()
}

/// Whether a file of users is that of the sentinels: only they name an `aclfile`.
pub(crate) fn acl_is_of_sentinels(files: &[Vec<Line>]) -> bool {
    let names_one = |file: &&Vec<Line>| file.iter().any(|line| line.sets("aclfile"));
    sentinels(files).iter().any(names_one) && !servers(files).iter().any(names_one)
}

/// The files, each of one side, in an order that does not depend on the one in which they were given. Of options that several have the
/// last one counts: the primary's before a replica's, and a running server's before its file's.
pub(crate) fn arranged(files: Vec<Vec<Line>>) -> Vec<Vec<Line>> {
    let mut files: Vec<Vec<Line>> = files.into_iter().flat_map(split).collect();
    // Sentinels may have another release than the data nodes.
    if files.iter().any(|file| !is_of_sentinel(file) && file.iter().any(is_release)) {
        for file in files.iter_mut().filter(|file| is_of_sentinel(file)) {
            file.extract_if(.., |line| is_release(line))
                .for_each(|line| line.ignore("sentinels are simulated in the release of the servers"));
        }
    }
    files.sort_by_cached_key(|file| (!file.iter().any(Line::is_of_replica), is_printed(file), file.clone()));
    files
}

/// People paste what a data node and a sentinel print into one file. Of the options of data nodes a sentinel prints only its release.
fn split(file: Vec<Line>) -> Vec<Vec<Line>> {
    let is_watched = |words: &Line| ["sentinel", LISTED].contains(&&*words[0]);
    let is_of_server = |line: &Line| !is_watched(line) && !is_release(line) && line[0] != PRINTED;
    if !is_printed(&file) || !file.iter().any(is_watched) || !file.iter().any(is_of_server) {
        return vec![file];
    }
    let (mut watched, server): (Vec<Line>, Vec<Line>) = file.into_iter().partition(is_watched);
    watched.insert(0, Line::new(vec![PRINTED.to_owned()]));
    vec![server, watched]
}

/// The lines of all files, in which the sentinels' own options are marked.
pub(crate) fn lines(files: &[Vec<Line>]) -> Vec<Line> {
    let acl_is_theirs = acl_is_of_sentinels(files);
    let of = |file: &Vec<Line>| match is_of_sentinel(file) || acl_is_theirs && is_acl(file) {
        true => of_sentinel(file.clone()),
        false => file.clone(),
    };
    files.iter().flat_map(of).chain(complete(files)).collect()
}

/// The lines that say of which sides these files have all options. What servers print leaves out users and `auth-pass`.
pub(crate) fn complete(files: &[Vec<Line>]) -> Vec<Line> {
    let sets =
        |side: &[&Vec<Line>], option: &str| side.iter().copied().flatten().any(|line| line.sets(option));
    let (watchers, data): (Vec<&Vec<Line>>, Vec<&Vec<Line>>) =
        files.iter().partition(|file| is_of_sentinel(file));
    let has_users = !sets(&data, "aclfile") || data.iter().any(|file| is_acl(file));
    let of_servers = !servers(files).is_empty() && has_users && !data.iter().any(|file| is_printed(file));
    let monitors = |words: &Line| words.get(1).is_some_and(|option| option.eq_ignore_ascii_case("monitor"));
    let of_sentinels = watchers.iter().any(|file| !is_printed(file) && file.iter().any(monitors));
    // An `include` is still there only if its file was not found.
    let all = [
        (ALL_OF_SERVERS, of_servers && !sets(&data, "include")),
        (ALL_OF_SENTINELS, of_sentinels && !sets(&watchers, "include")),
    ];
    all.into_iter().filter(|(_, is_all)| *is_all).map(|(word, _)| Line::new(vec![word.to_owned()])).collect()
}

/// The lines of a sentinel's configuration, with its own options marked.
pub(crate) fn of_sentinel(mut lines: Vec<Line>) -> Vec<Line> {
    lines.retain(|words| words[0] != PRINTED);
    let is_own = |line: &&mut Line| !["sentinel", LISTED].contains(&&*line[0]) && !is_release(line);
    lines.iter_mut().filter(is_own).for_each(|words| words.insert(0, OWN.to_owned()));
    lines
}
