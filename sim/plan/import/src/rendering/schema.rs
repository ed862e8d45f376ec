//! Finds the schemas of values for which Helm would download another schema.

use flate2::read::GzDecoder;
use std::io::Read;
use std::path::Path;

/// Archives that are nested deeper count as remote without being read.
const DEPTH_MAX: usize = 8;

/// Whether a file of a chart is such a schema, or an archive that has one. Helm reports an unreadable file itself.
pub(super) fn is_remote(path: &Path) -> bool {
    std::fs::File::open(path).is_ok_and(|mut file| is_remote_in(path, &mut file, 0))
}

fn is_remote_in(path: &Path, content: &mut dyn Read, depth: usize) -> bool {
    if path.ends_with("values.schema.json") {
        let text = std::io::read_to_string(content).unwrap_or_default();
        return text.replace(char::is_whitespace, "").to_lowercase().contains("\"$ref\":\"http");
    }
    if path.extension().is_none_or(|it| it != "tgz" && it != "gz") {
        return false;
    }
    let mut archive = tar::Archive::new(GzDecoder::new(content));
    let mut entries = archive.entries().into_iter().flatten().map_while(Result::ok);
    depth == DEPTH_MAX
        || entries.any(|mut entry| {
            let name = entry.path().unwrap_or_default().into_owned();
            is_remote_in(&name, &mut entry, depth + 1)
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::{Compression, write::GzEncoder};

    fn archive(name: &str, content: &[u8]) -> Vec<u8> {
        let mut builder = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        builder.append_data(&mut header, name, content).unwrap();
        builder.into_inner().unwrap().finish().unwrap()
    }

    #[test]
    fn a_remote_schema_is_found_in_the_archive_of_a_dependency() {
        for (target, expected) in [("http://localhost/a.json", true), ("#/$defs/a", false)] {
            let inner = archive("kv/values.schema.json", format!(r#"{{"$ref": "{target}"}}"#).as_bytes());
            let outer = archive("shop/charts/kv-1.tgz", &inner);
            assert_eq!(is_remote_in(Path::new("shop-1.tgz"), &mut &outer[..], 0), expected);
        }
    }
}
