//! Writes a generated table into a documentation page, between two marker lines. The rest of the page is left
//! unchanged.

use firedrill_engine::files::Content;
use firedrill_workflow::exit::Failure;
use firedrill_workflow::results::outputs::write_file as write;
use std::path::Path;

/// The place of a table: `<!-- NAME -->` and `<!-- end of NAME -->`, each on a line of its own.
pub(crate) struct Place<'a>(pub &'a str);

impl Place<'_> {
    /// Write anew what stands there, from what stood there.
    pub fn renew(&self, page: &Path, table: impl FnOnce(&str) -> String) -> Result<(), Failure> {
        let text = std::fs::read_to_string(page)
            .map_err(|error| Failure::Missing(format!("cannot read {}: {error}", page.display())))?;
        let fresh = self.renewed(&text, table).ok_or_else(|| {
            let (begin, end) = self.lines();
            Failure::BadInput(format!(
                "{}: the table belongs between the lines `{begin}` and `{end}`",
                page.display()
            ))
        })?;
        write(page, Content::Exact(fresh.as_bytes()))
    }

    fn lines(&self) -> (String, String) {
        (format!("<!-- {} -->", self.0), format!("<!-- end of {} -->", self.0))
    }

    /// The page with its table made anew; `None` if it has no place for one.
    pub fn renewed(&self, page: &str, table: impl FnOnce(&str) -> String) -> Option<String> {
        let (begin, end) = self.lines();
        let from = page.find(&begin)? + begin.len();
        let to = from + page[from..].find(&end)?;
        Some(format!("{}\n\n{}\n\n{}", &page[..from], table(page[from..to].trim()).trim(), &page[to..]))
    }
}
