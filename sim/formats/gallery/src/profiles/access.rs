//! Reads the field `access`, which says how a server's configuration files grant access, and how the server refuses it.

use crate::profiles::Catalog;
use crate::profiles::fields::{self, Fields, HELP};
use firedrill_files::input::Error;
use firedrill_files::input::yaml::Cursor;
use regex_lite::Regex;

#[derive(Clone, Debug, Default)]
pub struct Access {
    /// Each matches a whole setting, and its last three groups are the ways to quote the password.
    password_lines: Vec<Regex>,
    /// The directives that name further files.
    pub includes: Vec<String>,
    /// The endings of configuration files, beyond the common ones.
    pub file_endings: Vec<String>,
    /// Parts of the errors with which it refuses a client's address.
    pub refuses_host: Vec<String>,
}

fn password_line(start: Cursor<'_>) -> Result<Regex, Error> {
    let pattern = format!(r#"(?i)^\s*(?:{})(?:"(.*?)"|'(.*?)'|(\S+))"#, fields::text(start)?);
    Regex::new(&pattern).map_err(|why| start.error(&format!("this is not a regular expression: {why}"), HELP))
}

impl Access {
    pub(crate) fn read(mapping: Option<Cursor<'_>>) -> Result<Access, Error> {
        let mut fields = Fields::of(mapping)?;
        let access = Access {
            password_lines: fields
                .items("before_password")?
                .into_iter()
                .map(password_line)
                .collect::<Result<_, _>>()?,
            includes: fields.texts("includes")?,
            file_endings: fields.texts("file_endings")?,
            refuses_host: fields.texts("refuses_host")?,
        };
        fields.finish().map(|()| access)
    }

    /// Returns the user, if the line names one, and the password that a line of a configuration sets.
    pub fn login_in<'a>(&self, line: &'a str) -> Option<(Option<&'a str>, &'a str)> {
        let found = self.password_lines.iter().find_map(|pattern| pattern.captures(line))?;
        let password = found.iter().flatten().last()?;
        Some((found.name("user").map(|user| user.as_str()), password.as_str()))
    }
}

impl Catalog {
    /// Returns the `access` of every folder. Each applies to all servers, because forks and proxies share their formats.
    pub fn access(&self) -> impl Iterator<Item = &Access> {
        self.products().iter().map(|product| &product.access)
    }
}
