//! Finds the wrongly indented line that makes a text invalid YAML. A parser reports the place where it gave
//! up, which is often far below that line.

/// What is wrong with the first line whose indentation cannot be right; `None` if that is not the cause.
pub(super) fn cause(text: &str) -> Option<String> {
    // The indentations to which a line can go back.
    let mut open: Vec<usize> = Vec::new();
    let mut begins = 0;
    let mut block = None;
    for (number, line) in (1..).zip(text.lines()) {
        let content = line.trim_start_matches(' ');
        let indent = line.len() - content.len();
        if content.trim().is_empty() || content.starts_with('#') || block.is_some_and(|above| indent > above)
        {
            continue;
        }
        if content.starts_with('\t') {
            return Some(format!("line {number} is indented by a tab: YAML takes only spaces"));
        }
        if ["---", "..."].contains(&content.trim_end()) {
            open.clear();
            continue;
        }
        match open.first() {
            None => begins = number,
            Some(&first) if indent < first => {
                let more = spaces(first);
                let less = spaces(indent);
                return Some(format!(
                    "line {begins} is indented by {more}, line {number} by {less}: the line above line {begins} is missing, or line {begins} is indented too far"
                ));
            }
            Some(_) => {}
        }
        let levels = open.len();
        open.retain(|level| *level <= indent);
        if open.last() != Some(&indent) {
            if open.len() < levels {
                return Some(format!(
                    "line {number} is indented by {}, unlike every line that it can belong to",
                    spaces(indent)
                ));
            }
            open.push(indent);
        }
        // What stands behind the dash of a list begins a level of its own.
        let mut at = indent;
        let mut rest = content;
        while let Some(after) = rest.strip_prefix("- ") {
            let inner = after.trim_start_matches(' ');
            at += rest.len() - inner.len();
            rest = inner;
            open.push(at);
        }
        // After `key: |` comes text.
        let last = content.split(" #").next().and_then(|said| said.split_whitespace().last()).unwrap_or("");
        block = last.starts_with(['|', '>']).then_some(indent);
    }
    None
}

fn spaces(count: usize) -> String {
    match count {
        0 => "none".to_owned(),
        1 => "1 space".to_owned(),
        _ => format!("{count} spaces"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_that_is_wrong_is_named_and_not_the_one_where_the_parser_stops() {
        let lost =
            cause("  persistence:\n    enabled: false\n\nreplica:\n  a: 1").expect("its first line is lost");
        assert!(lost.starts_with("line 1 is indented by 2 spaces, line 4 by none"), "{lost}");
        let tab = cause("a:\n\tb: 1").expect("a tab is no indentation");
        assert!(tab.starts_with("line 2 is indented by a tab"), "{tab}");
        let between = cause("a:\n    b: 1\n  c: 2").expect("it belongs to nothing");
        assert!(between.starts_with("line 3 is indented by 2 spaces"), "{between}");
    }

    #[test]
    fn texts_lists_and_comments_have_their_own_indentation() {
        let good =
            "a: | # text\n      free\n    text\nb:\n- c: 1\n  d:\n  - - 1\n    - 2\n # here\n---\n  e: 1\n";
        assert_eq!(cause(good), None);
    }
}
