//! Turns the bytes of a file into text.

/// Where and why a file is not text.
#[derive(Debug)]
pub struct NotText {
    /// As much of the file as can be shown.
    pub text: String,
    pub line: usize,
    pub column: usize,
    pub what: String,
    pub help: &'static str,
}

/// Returns the text of a file as editors save it: UTF-8 with or without a byte-order mark, or UTF-16 with one.
pub fn decode(bytes: &[u8]) -> Result<String, NotText> {
    let wide = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> =
            bytes[2..].as_chunks::<2>().0.iter().map(|pair| unit([pair[0], pair[1]])).collect();
        String::from_utf16_lossy(&units)
    };
    match bytes {
        [0xff, 0xfe, ..] => return Ok(wide(u16::from_le_bytes)),
        [0xfe, 0xff, ..] => return Ok(wide(u16::from_be_bytes)),
        [0x1f, 0x8b, ..] => {
            let what = "this file is compressed".to_owned();
            let help = "unpack it first, with `gunzip`";
            return Err(NotText { text: String::new(), line: 1, column: 1, what, help });
        }
        _ => {}
    }
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    std::str::from_utf8(bytes).map(str::to_owned).map_err(|error| {
        let (good, rest) = bytes.split_at(error.valid_up_to());
        let before = String::from_utf8_lossy(good);
        NotText {
            text: String::from_utf8_lossy(bytes).into_owned(),
            line: before.matches('\n').count() + 1,
            column: before.rsplit('\n').next().unwrap_or("").chars().count() + 1,
            what: format!("the byte 0x{:02X} is not valid UTF-8", rest[0]),
            help: "save the file as UTF-8",
        }
    })
}
