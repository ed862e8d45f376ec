//! Recognises the errors with which a read-only server refuses a write, in a reply or in the output of another client.

/// A part of each error, with the name by which a user would search for it.
const ERRORS: [(&str, &str); 7] = [
    ("READONLY You can't write", "READONLY"),
    // PostgreSQL translates its message, but not this field with the SQLSTATE.
    ("\0C25006\0", "read-only transaction"),
    (" in a read-only transaction", "read-only transaction"),
    ("is running with the --read-only", "--read-only"),
    ("is running with the --super-read-only", "--super-read-only"),
    ("NotWritablePrimary", "NotWritablePrimary"),
    ("Write queries are forbidden on the replica", "forbidden on the replica"),
];

/// Returns the name of the error if these bytes refuse a write because the server is read-only.
pub fn read_only_error(bytes: &[u8]) -> Option<&'static str> {
    let found = ERRORS.iter().find(|(part, _)| memchr::memmem::find(bytes, part.as_bytes()).is_some());
    found.map(|(_, name)| *name)
}

#[cfg(test)]
mod tests {
    use super::read_only_error;

    #[test]
    fn a_refused_write_is_recognised_in_any_language_but_a_report_of_the_role_is_not() {
        let refusals: [&[u8]; 3] = [
            b"+OK\r\n-READONLY You can't write against a read only replica.\r\n",
            b"E\0\0\0\x40SFEHLER\0VERROR\0C25006\0MINSERT kann nicht ausgef\xc3\xbchrt werden\0\0",
            b"\xff\x0a\x05#HY000The MariaDB server is running with the --read-only option",
        ];
        assert_eq!(
            refusals.map(read_only_error),
            ["READONLY", "read-only transaction", "--read-only"].map(Some)
        );
        let others: [&[u8]; 3] = [
            b"$8\r\nREADONLY\r\n$17\r\nslave_read_only:1\r\n",
            b"\x08isWritablePrimary\0\0",
            b"\xff\x0a\x05#HY000The MySQL server is running with the --secure-file-priv option",
        ];
        assert_eq!(others.map(read_only_error), [None; 3]);
    }
}
