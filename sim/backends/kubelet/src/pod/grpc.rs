//! Makes the one call of a gRPC probe, `grpc.health.v1.Health/Check`, over HTTP/2 without TLS.

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;
/// The message whose field 1 is `SERVING`, after its length.
const SERVING: &[u8] = b"\0\0\0\0\x02\x08\x01";

fn frame(kind: u8, flags: u8, body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_be_bytes()[1..], &[kind, flags, 0, 0, 0, (kind != SETTINGS).into()], body]
        .concat()
}

pub(super) fn request(authority: &str, service: &str) -> Vec<u8> {
    let headers = [
        (":method", "POST"),
        (":scheme", "http"),
        (":path", "/grpc.health.v1.Health/Check"),
        (":authority", authority),
        ("content-type", "application/grpc"),
        ("te", "trailers"),
    ];
    let literal = |(name, value): (&str, &str)| {
        [&[0, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()].concat()
    };
    // Protobuf accepts a length in two bytes even if one would do.
    let message =
        [&[0x0a, service.len() as u8 | 0x80, (service.len() >> 7) as u8], service.as_bytes()].concat();
    [
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
        frame(SETTINGS, 0, &[]),
        frame(HEADERS, END_HEADERS, &headers.map(literal).concat()),
        frame(DATA, END_STREAM, &[&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat()),
    ]
    .concat()
}

/// Returns the result once the call has ended.
pub(super) fn result(mut reply: &[u8]) -> Option<Result<(), String>> {
    let mut message = Vec::<u8>::new();
    loop {
        let (&[a, b, c, kind, flags, ..], rest) = reply.split_first_chunk::<9>()?;
        let (body, rest) = rest.split_at_checked(u32::from_be_bytes([0, a, b, c]) as usize)?;
        if kind == DATA {
            message.extend(body);
        } else if kind == RST_STREAM || kind == HEADERS && flags & END_STREAM != 0 {
            return Some(if message == SERVING {
                Ok(())
            } else {
                Err("its gRPC service is not serving".to_owned())
            });
        }
        reply = rest;
    }
}
