//! This module translates the host names that sentinels announce into addresses. The model's messages contain only
//! addresses, so each name in a reply is looked up in a table.

use super::frame::Frame;
use super::{Resp, Side};
use firedrill_contract::{Ipv4Addr, System};
use firedrill_driver::driver::{Codec, Wire};
use firedrill_protocols::redis::wire::message::Message;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The addresses that host names stand for.
pub type Addresses = Rc<BTreeMap<String, Ipv4Addr>>;

/// RESP with servers that know each other by these names.
#[derive(Clone, Debug, Default)]
pub struct RespByName(pub Addresses);

impl<S: System<Message = Message>> Wire<S> for RespByName {
    fn codec(&self, _kind: S::Kind, side: Side) -> Box<dyn Codec<S>> {
        Box::new(Resp { addresses: self.0.clone(), ..Resp::new(side) })
    }
}

/// The frame with an address for each word that is a name.
pub(super) fn by_address(frame: Frame, addresses: &BTreeMap<String, Ipv4Addr>) -> Frame {
    match frame {
        _ if addresses.is_empty() => frame,
        Frame::Array(parts) => {
            Frame::Array(parts.into_iter().map(|part| by_address(part, addresses)).collect())
        }
        Frame::BulkString(text) => {
            let Ok(words) = std::str::from_utf8(&text) else { return Frame::BulkString(text) };
            let word = |word: &str| addresses.get(word).map_or_else(|| word.to_owned(), Ipv4Addr::to_string);
            Frame::BulkString(words.split(' ').map(word).collect::<Vec<_>>().join(" ").into())
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_servers_are_read_as_their_addresses() {
        let addresses = BTreeMap::from([("data-2".to_owned(), Ipv4Addr::new(127, 1, 0, 2))]);
        let text = |text: &'static str| Frame::BulkString(text.into());
        let said = Frame::Array(vec![text("data-2"), text("mymaster data-1 1 data-2 2"), Frame::Integer(2)]);
        let read =
            Frame::Array(vec![text("127.1.0.2"), text("mymaster data-1 1 127.1.0.2 2"), Frame::Integer(2)]);
        assert_eq!(by_address(said, &addresses), read);
    }
}
